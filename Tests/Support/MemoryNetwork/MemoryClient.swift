import EtcdBase
import EtcdHTTP

/// An HTTP/1.1 connection to a handler, without a socket.
package final class MemoryClient {
  package let connection: ServerConnection
  private let now = Instant(nanoseconds: 1)

  package init(_ handler: any ExchangeHandler) {
    connection = ServerConnection(ServerContext(handler: handler), start: .http1, now: now)
  }

  deinit { connection.connectionLost() }

  package func send(_ bytes: Bytes) { bytes.withSpan { connection.receive($0, at: now) } }

  /// Everything that the connection would write now.
  package func output() -> Bytes {
    var out = Bytes()
    while connection.flush() {
      out += connection.output.writer.bytes
      connection.output.removeAll()
    }
    return out
  }

  package func request(_ method: String, _ target: String, _ headers: [String] = [], body: Bytes = []) -> Reply
  {
    let lines = ["\(method) \(target) HTTP/1.1", "Host: h"] + headers + ["Content-Length: \(body.count)"]
    send(lines.joined(separator: "\r\n").bytes + "\r\n\r\n".bytes + body)
    return Reply(output())
  }

  /// A form, as clients of the v2 API send it.
  package func form(_ method: String, _ target: String, _ fields: String, _ headers: [String] = []) -> Reply {
    request(method, target, ["Content-Type: application/x-www-form-urlencoded"] + headers, body: fields.bytes)
  }

  package struct Reply {
    /// Zero while there is no reply.
    package let status: Int
    package let head: String
    package let body: String

    package init(_ bytes: Bytes) {
      let text = String(utf8: bytes)
      let end = text.range(of: "\r\n\r\n")
      head = end.map { String(text[..<$0.lowerBound]) } ?? text
      body = end.map { String(text[$0.upperBound...]) } ?? ""
      status = Int(head.split(separator: " ").dropFirst().first ?? "") ?? 0
    }
  }
}

extension String {
  /// The first place of a text; the tests of this module use no Foundation.
  fileprivate func range(of text: String) -> Range<Index>? {
    indices.first { self[$0...].hasPrefix(text) }.map { $0..<index($0, offsetBy: text.count) }
  }
}
