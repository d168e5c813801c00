import EtcdBase
import Testing

@testable import EtcdHTTP

struct SharedBodyTests {
  private let body: SharedBody = SharedBody((0..<1_000_000).map { UInt8(97 + $0 % 23) })
  private let get: String = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

  private func connection(_ context: ServerContext, _ input: String) -> ServerConnection {
    let connection = ServerConnection(context, start: .http1, now: start)
    input.bytes.withSpan { connection.receive($0, at: start) }
    return connection
  }

  @Test(arguments: ["GET", "HEAD"], ["", "Connection: close\r\n"])
  func `pipelined replies are the same as with a copied body`(method: String, field: String) {
    let copying = Bench()
    let sharing = Bench()
    copying.recorder.answer = { $0.respond(200, body: body.bytes) }
    sharing.recorder.answer = { $0.respond(200, [:], sharing: body) }
    let input: String = get + "\(method) / HTTP/1.1\r\nHost: h\r\n\(field)\r\nmalformed\r\n\r\n"
    let isSame: Bool = sharing.answer(to: input) == copying.answer(to: input)
    #expect(isSame)
    #expect(sharing.connection.context.budget.used <= sharing.connection.output.count)
  }

  @Test func `ten thousand clients that do not read leave memory free`() {
    let recorder = Recorder()
    recorder.answer = { $0.respond(200, [:], sharing: body) }
    let context = ServerContext(handler: recorder)
    let connections: [ServerConnection] = (0..<10_000).map { _ in connection(context, get) }
    for connection in connections { connection.flush() }
    #expect(!context.budget.isTight)
    for connection in connections { connection.connectionLost() }
    #expect(context.budget.used == 0)
  }

  @Test func `one body above the limit drops nobody`() {
    let bench = Bench()
    bench.connection.context.budget = ByteBudget(tight: 100_000, limit: 200_000)
    bench.connection.context.budget.relieve = { Issue.record("the limit was exceeded") }
    bench.recorder.answer = { $0.respond(200, [:], sharing: body) }
    #expect(bench.answer(to: get).utf8.count > body.bytes.count)
  }

  @Test func `an owner that sends in place copies nothing`() {
    let recorder = Recorder()
    recorder.answer = { $0.respond(200, [:], sharing: body) }
    let connection: ServerConnection = connection(ServerContext(handler: recorder), get)
    connection.flush(sharedBodies: .sendInPlace)
    #expect(connection.output.count < 100 && connection.waitsForOutput)
    connection.output.removeAll()
    var sent: Bytes = []
    for _ in 0..<4 {
      connection.sendSharedOutput { bytes in
        sent.append(contentsOf: bytes.prefix(300_000))
        return min(bytes.count, 300_000)
      }
    }
    let isWhole: Bool = sent == body.bytes
    #expect(isWhole && !connection.hasSharedOutput)
    connection.connectionLost()
  }

  @Test(arguments: [true, false])
  func `a client that does not read is dropped early only while others wait for its memory`(isFull: Bool) {
    let recorder = Recorder()
    recorder.answer = { $0.respond(200, [:], sharing: body) }
    let context = ServerContext(handler: recorder)
    if isFull { context.budget = ByteBudget(tight: body.bytes.count, limit: 2 * body.bytes.count) }
    let stalled: ServerConnection = connection(context, get)
    let slow: ServerConnection = connection(context, get)
    for second in 0...Int64(12) {
      for connection in [stalled, slow] {
        connection.flush()
        connection.tick(at: start + .seconds(second))
      }
      slow.output.removeAll()
    }
    #expect(stalled.wantsClose == isFull && !slow.wantsClose)
    for connection in [stalled, slow] { connection.connectionLost() }
  }

  @Test func `the streams of one connection count a body once, and get all of it`() throws {
    let pair = Pair()
    pair.recorder.answer = { _ in }
    pair.run()
    let calls: [Call] = try (0..<10).map { _ in try pair.open(Request("GET", "/", authority: "h")) }
    pair.run()
    for exchange in pair.recorder.exchanges { exchange.respond(200, [:], sharing: body) }
    pair.server.flush()
    #expect(pair.context.budget.used < 2 * body.bytes.count)
    pair.run()
    #expect(calls.allSatisfy { $0.receivedBytes == body.bytes.count })
    #expect(pair.context.budget.used == 0 && pair.context.budget.endedCalls == 0)
  }
}
