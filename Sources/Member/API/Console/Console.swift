import EtcdBase
import EtcdConsoleFiles
import EtcdHTTP

// Console: the page for browsers at `/`, with its styles and scripts, as members and proxies serve it.
//
// The files lie in `Web` and are written by hand: no framework, no build step, nothing from elsewhere. CConsole's `console.c` puts them into
// the programs. The page has no rights of its own: it calls the JSON gateway and pages of members, as any client could.
//
// It uses no socket, clock or thread, and knows neither members nor proxies.

/// Serves the console's files.
package struct ConsolePage {
  /// `--enable-console`. If it is off, its paths lead nowhere, also at a proxy whose members have the page.
  private let isOn: Bool

  package init(isOn: Bool) { self.isOn = isOn }

  private struct File {
    let source: ConsoleFile
    let etag: String
  }

  /// By path. `/` is the page itself.
  private static let files: [String: File] = {
    var files: [String: File] = [:]
    for file in ConsoleFile.all {
      var checksum = CRC32C()
      file.withContent { checksum.update($0) }
      files[file.name == "index.html" ? "/" : "/console/" + file.name] = File(
        source: file, etag: "\"\(String(checksum.value, radix: 16))\"")
    }
    return files
  }()

  /// Replies with the page or one of its files. Returns false, without a reply, if the request is for something else.
  package func serve(_ exchange: Exchange) -> Bool {
    // Proxies ask for each request, so most must be told apart without making a text of their path.
    guard exchange.target.count == 1 || exchange.target.starts(with: Self.folder),
      exchange.method == .get || exchange.method == .head
    else { return false }
    let path = exchange.path
    guard let file = Self.files[path] else { return false }
    // Programs that ask for `/` get what etcd replies there: 404.
    if path == "/", !Self.accepts(exchange, "text/html") { return false }
    guard isOn else {
      PlainText.notFound(exchange)
      return true
    }
    var headers = Self.headers
    headers.add("etag", file.etag)
    if exchange.headers["if-none-match"] == file.etag {
      exchange.respond(304, headers)
    } else {
      headers.add("content-type", file.source.mediaType)
      file.source.withContent { exchange.respond(200, headers, body: $0) }
    }
    return true
  }

  private static let folder = "/console/".bytes

  private static func accepts(_ exchange: Exchange, _ type: String) -> Bool {
    exchange.headers.values("accept").contains { field in
      field.lowercased().split(separator: ",").contains { trimmed($0).hasPrefix(type) }
    }
  }

  /// Only files of the same origin run, and no other site may show the page in a frame.
  private static let headers: HeaderList = [
    "content-security-policy":
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
      + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "x-content-type-options": "nosniff", "referrer-policy": "no-referrer",
    "cross-origin-opener-policy": "same-origin", "cache-control": "no-cache", "vary": "accept",
  ]
}
