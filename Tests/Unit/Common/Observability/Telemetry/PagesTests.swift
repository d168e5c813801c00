import EtcdBase
import EtcdHTTP
import EtcdSettings
import Testing

@testable import EtcdTelemetry
@testable import EtcdTransport

@Suite struct PagesTests {
  private func table(_ paths: String...) -> PageTable {
    var table = PageTable()
    for path in paths {
      table[path] = Route(method: path.hasPrefix("/p") ? .put : .get, answer: .page { _ in })
    }
    return table
  }

  @Test func `a path leads to its own page, below a slash to the longest one that fits`() {
    let table = table("/version", "/v2/", "/v2/keys/", "/put")
    #expect(table["/version"] != nil)
    #expect(table["/put"]?.method == .put)
    for path in ["/version/", "/versio", "/", "", "/v2", "/v3/"] { #expect(table[path] == nil, "\(path)") }
    #expect(table["/v2/"] != nil && table["/v2/keys/a"] != nil)
    var later = table
    later["/v2/keys/"] = Route(method: .delete, answer: .page { _ in })
    #expect(later["/v2/keys/a"]?.method == .delete)
    #expect(later["/v2/key"]?.method == .get)
  }

  /// As Go: net/http, cleanPath and its test.
  @Test(arguments: [
    ("//version", "/version"), ("/a/../version", "/version"), ("/a/./b", "/a/b"), ("/a//b/", "/a/b/"),
    ("/../..", "/"), ("/v2", "/v2/"), ("", "/"),
  ])
  func `a path that could be written better is sent away to where it leads`(path: String, place: String) {
    #expect(table("/version", "/v2/").redirection(of: path) == place)
  }

  @Test func `the page that sends away holds nothing that a browser would run`() {
    #expect(
      Pages.htmlEscaped("/v2/?a=1&b=\"><script>'ü'") == "/v2/?a=1&amp;b=&#34;&gt;&lt;script&gt;&#39;ü&#39;")
  }

  @Test(arguments: ["/version", "/", "/nothing", "/v2/keys/", "/version/", "/..a", "/a."])
  func `other paths stay where they are`(path: String) {
    #expect(table("/version", "/v2/").redirection(of: path) == nil)
  }

  /// As etcd 3.4: pkg/httputil/httputil_test.go.
  @Test(arguments: [
    ("localhost", "localhost"), ("localhost:2379", "localhost"), ("localhost.", "localhost."),
    ("127.0.0.1", "127.0.0.1"), ("127.0.0.1:2379", "127.0.0.1"), ("localhosts:2379", "localhosts"),
    ("[::1]:2379", "::1"), ("[::1]", "[::1]"), ("localhost:::", "localhost:::"), ("", ""), (":80", ""),
  ])
  func `the host of an authority`(authority: String, host: String) {
    #expect(AccessControl.host(of: authority.bytes) == host)
  }

  @Test func `hosts are open unless they are named, origins are not`() {
    var settings = ClientPortSettings()
    let standard = AccessControl(settings)
    #expect(standard.allows(host: "any") && standard.allowedOrigin("http://a") == nil)
    settings.corsOrigins = ["*"]
    let open = AccessControl(settings)
    #expect(open.allowedOrigin(nil) == "*" && open.allowedOrigin("http://a") == "*")
    settings.hostWhitelist = ["a.example"]
    settings.corsOrigins = ["http://a:80"]
    let closed = AccessControl(settings)
    #expect(closed.allows(host: "a.example") && !closed.allows(host: "b") && !closed.allows(host: ""))
    #expect(closed.allowedOrigin("http://a:80") == "http://a:80")
    #expect(closed.allowedOrigin("http://b:80") == nil && closed.allowedOrigin(nil) == nil)
    #expect(closed.allowedOrigin("http://a") == "http://a")
    settings.hostWhitelist = ["a.example", "*"]
    #expect(AccessControl(settings).allows(host: "b"))
  }

  /// What the page of a port answers to a request with these fields.
  private func answer(_ origins: [String], _ method: String, _ fields: String) -> String {
    var settings = ClientPortSettings()
    settings.corsOrigins = origins
    var table = PageTable()
    table["/page"] = .any { PlainText.page($0.exchange, "told") }
    let pages = Pages(table, access: AccessControl(settings), log: .silent)
    let now = Instant(nanoseconds: 1)
    let connection = ServerConnection(ServerContext(handler: pages), start: .http1, now: now)
    "\(method) /page HTTP/1.1\r\nHost: etcd:2379\r\n\(fields)\r\n".bytes.withSpan {
      connection.receive($0, at: now)
    }
    connection.flush()
    return String(utf8: connection.output.writer.bytes)
  }

  @Test(arguments: [
    ("", true), ("Origin: http://etcd:2379\r\n", true), ("Origin: https://ETCD:2379\r\n", true),
    ("Origin: http://good:80\r\n", true), ("Origin: http://etcd\r\n", false), ("Origin: null\r\n", false),
    ("Origin: http://evil\r\n", false), ("Origin: http://etcd:2379.evil\r\n", false), ("Origin: \r\n", false),
  ])
  func `a foreign web page changes nothing, and reads nothing`(fields: String, isWelcome: Bool) {
    for method in ["POST", "PUT", "DELETE"] {
      #expect(answer(["http://good:80"], method, fields).hasPrefix(isWelcome ? "HTTP/1.1 200" : "HTTP/1.1 403"))
      #expect(answer(["*"], method, fields).hasPrefix("HTTP/1.1 200"))
    }
    let read = answer(["http://good:80"], "GET", fields)
    #expect(read.contains("Access-Control-Allow-Origin") == fields.contains("good"))
  }

  @Test func `by default only other clients than browsers hear that anybody may read`() {
    #expect(answer([], "GET", "User-Agent: curl/8\r\n").contains("Access-Control-Allow-Origin: *"))
    for field in ["Origin: http://etcd:2379", "Sec-Fetch-Site: cross-site", "User-Agent: Mozilla/5.0 (X11)"] {
      #expect(!answer([], "GET", field + "\r\n").contains("Access-Control"))
    }
  }
}
