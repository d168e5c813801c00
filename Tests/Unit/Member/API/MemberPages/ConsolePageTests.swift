import EtcdBase
import EtcdConsole
import EtcdHTTP
import Testing

@testable import EtcdTelemetry

@Suite struct ConsolePageTests {
  /// What a port replies to a request with these fields.
  private func reply(_ method: String, _ path: String, _ fields: String = "", isOn: Bool = true) -> String {
    var table = PageTable()
    let page = ConsolePage(isOn: isOn)
    table.root = .any { if !page.serve($0.exchange) { PlainText.notFound($0.exchange) } }
    table["/console/"] = table.root
    let now = Instant(nanoseconds: 1)
    let connection = ServerConnection(
      ServerContext(handler: Pages(table, access: nil, log: .silent)), start: .http1, now: now)
    "\(method) \(path) HTTP/1.1\r\nHost: etcd:2379\r\n\(fields)\r\n".bytes.withSpan {
      connection.receive($0, at: now)
    }
    connection.flush()
    return String(utf8: connection.output.writer.bytes)
  }

  private let browser = "Accept: text/html,application/xhtml+xml,*/*;q=0.8\r\n"

  @Test func `browsers get the page, programs what etcd replies`() {
    let page = reply("GET", "/", browser)
    #expect(page.hasPrefix("HTTP/1.1 200") && page.contains("<!doctype html>"))
    for fields in ["", "Accept: */*\r\n", "Accept: application/json\r\n"] {
      #expect(reply("GET", "/", fields).hasPrefix("HTTP/1.1 404"))
    }
    #expect(reply("POST", "/", browser + "Content-Length: 0\r\n").hasPrefix("HTTP/1.1 404"))
    #expect(reply("GET", "/", browser, isOn: false).hasPrefix("HTTP/1.1 404"))
    #expect(reply("GET", "/console/api.js", isOn: false).hasPrefix("HTTP/1.1 404"))
    #expect(reply("GET", "/console/../x", browser).hasPrefix("HTTP/1.1 301"))
  }

  @Test func `nothing from elsewhere runs, and nobody shows the page in a frame`() {
    for path in ["/", "/console/console.js", "/console/console.css"] {
      let page = reply("GET", path, browser).lowercased()
      #expect(page.contains("content-security-policy: default-src 'none'; script-src 'self'; style-src 'self'"))
      #expect(page.contains("frame-ancestors 'none'") && page.contains("x-content-type-options: nosniff"))
      #expect(!page.contains("unsafe-inline"))
    }
  }

  @Test func `every file that the page names is there`() {
    var wanted = ["/"]
    var seen: Set<String> = []
    while let path = wanted.popLast() {
      guard seen.insert(path).inserted else { continue }
      let page = reply("GET", path, browser)
      #expect(page.hasPrefix("HTTP/1.1 200"), "\(path)")
      for match in page.matches(of: /"(console\/[a-z.]+)"/) { wanted.append("/" + match.output.1) }
      for match in page.matches(of: /from '\.\/([a-z.]+)'/) { wanted.append("/console/" + match.output.1) }
    }
    #expect(seen.count == 16)
  }

  @Test func `a file that has not changed is not sent again`() throws {
    let first = reply("GET", "/console/api.js").lowercased()
    let tag = try #require(first.firstMatch(of: /etag: (".+?")/)?.output.1)
    let second = reply("GET", "/console/api.js", "If-None-Match: \(tag)\r\n")
    #expect(second.hasPrefix("HTTP/1.1 304") && !second.contains("import"))
  }
}
