import EtcdBase
import Testing

@testable import EtcdHTTP

/// A handler that writes down what it hears and answers as it was told.
final class Recorder: ExchangeHandler {
  var events: [String] = []
  var exchanges: [Exchange] = []
  var answer: (Exchange) -> Void = { $0.respond(200, ["content-type": "text/plain"], body: "ok".bytes) }
  var began: ((Exchange) -> Void)?
  var tookBody: ((Exchange, ByteSpan) -> Void)?
  var consumes = true
  var waits = false
  var notesBodies = true

  func requestBegan(_ exchange: Exchange) {
    exchanges.append(exchange)
    events.append("began \(String(utf8: exchange.methodText)) \(String(utf8: exchange.target))")
    began?(exchange)
  }
  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    tookBody?(exchange, bytes)
    // Pieces are joined: how the input was cut is not what these tests are about.
    let text = notesBodies ? String(utf8: bytes) : ""
    if !notesBodies {
    } else if let last = events.last, last.hasPrefix("body ") {
      events[events.count - 1] = last + text
    } else {
      events.append("body \(text)")
    }
    if consumes { exchange.consumed(bytes.count) }
  }
  func requestEnded(_ exchange: Exchange) {
    events.append("ended")
    answer(exchange)
  }
  func requestCancelled(_ exchange: Exchange) { events.append("cancelled") }
  func exchangeDrained(_ exchange: Exchange) { events.append("drained") }
  func waitsForEvents(_ exchange: Exchange) -> Bool { waits }
}

let start = Instant(nanoseconds: 1_000_000_000)

/// A connection in memory.
struct Bench {
  let recorder = Recorder()
  let connection: ServerConnection

  init(_ kind: ServerConnection.Start = .sniff) {
    connection = ServerConnection(ServerContext(handler: recorder), start: kind, now: start)
  }

  /// Feeds `input` in pieces of at most `piece` bytes and gives everything that was answered.
  func answer(to input: String, piece: Int = .max) -> String {
    var rest = input.bytes[...]
    var out = ""
    while !rest.isEmpty {
      let part = Array(rest.prefix(piece))
      rest = rest.dropFirst(part.count)
      part.withSpan { connection.receive($0, at: start) }
      out += take()
    }
    return out
  }

  func take() -> String { String(utf8: taken()) }

  func taken() -> Bytes {
    var out = Bytes()
    while connection.flush() {
      out += connection.output.writer.bytes
      connection.output.removeAll()
    }
    return out
  }
}

@Test(arguments: [
  "a", "te", "etag", "x-a-b", "abc-d", "abcdefg-h", "abcdefgh-i", "abcdefghijk-l", "x--y-9-{-`-z-",
  "x-etcd-cluster-id-of-a-member",
])
func `a field name gets its capitals wherever its dashes are`(name: String) {
  let output = OutputBuffer()
  HTTP1Writer.fields(output, [name: "v"])
  let words = name.split(separator: "-", omittingEmptySubsequences: false).map {
    $0.prefix(1).uppercased() + $0.dropFirst()
  }
  #expect(String(utf8: output.writer.bytes) == words.joined(separator: "-") + ": v\r\n")
}
