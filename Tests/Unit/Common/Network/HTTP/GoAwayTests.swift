import EtcdBase
import Testing

@testable import EtcdHTTP

private let greeting = preface + frame(4, 0, 0)
private let bandwidthPing = frame(6, 0, 0, [2, 4, 16, 16, 9, 14, 7, 7])
private let postFields: Bytes = [0x83, 0x86, 0x84, 0x41, 0x01, 0x68]

private func request(_ stream: UInt32) -> Bytes { frame(1, 5, stream, getFields) }

/// The last stream that each GOAWAY named, and its text.
private func farewells(_ output: Bytes) -> [(last: UInt32, reason: String)] {
  frames(output).filter { $0.type == 7 }.map { frame in
    var last: UInt32 = 0
    for byte in frame.payload.prefix(4) { last = last << 8 | UInt32(byte) }
    return (last: last, reason: String(utf8: frame.payload.dropFirst(8)))
  }
}

/// What a GOAWAY leaves undone its client sends again elsewhere: none of it may have been carried out.
@Suite struct GoAwayTests {
  /// What makes a server say goodbye, all of it in one read.
  enum Cause: String, CaseIterable {
    case frames, resets, windowUpdates, pings, end, tooMuchHeld
  }

  private func provocation(_ cause: Cause) -> Bytes {
    switch cause {
    case .frames: return repeated(Limits.HTTP2.idleFrameBurst + 1) { _ in frame(2, 0, 1, [0, 0, 0, 0, 9]) }
    case .resets:
      return repeated(Limits.HTTP2.resetBurst + 1) { number in
        let stream = UInt32(2 * number + 3)
        return request(stream) + frame(3, 0, stream, [0, 0, 0, 8])
      }
    case .windowUpdates:
      return repeated(Limits.HTTP2.windowUpdateBurst + 9) { _ in frame(8, 0, 0, [0, 0, 0, 1]) }
    case .pings: return repeated(5) { _ in frame(6, 0, 0, Bytes(repeating: 1, count: 8)) }
    case .end: return frame(6, 1, 0, Bytes(repeating: 0, count: 8))
    case .tooMuchHeld: return frame(1, 5, 3, getFields + [0, 1, 0x78, 1, 0x79])
    }
  }

  private func repeated(_ count: Int, _ bytes: (Int) -> Bytes) -> Bytes {
    var all = Bytes()
    for number in 0..<count { all += bytes(number) }
    return all
  }

  @Test(arguments: Cause.allCases)
  func `a stream that a GOAWAY does not name is not begun, also in the same read`(cause: Cause) throws {
    let bench = Bench(.http2)
    bench.recorder.answer = { _ in }
    _ = bench.feed(greeting + request(1))
    if cause == .end {
      bench.connection.drain()
      _ = bench.feed([])
      _ = bench.taken()
    }
    bench.recorder.began = { exchange in
      if exchange.headers.contains("x") { bench.connection.drop("too_much_held") }
    }
    let late: UInt32 = 20_001
    let said = bench.feed(provocation(cause) + request(late) + request(late + 2))
    let named = try #require(farewells(said).last { $0.last != UInt32(Int32.max) })
    #expect(named.last < late)
    let begun = bench.recorder.exchanges.map { UInt32($0.id) }
    #expect(begun.allSatisfy { $0 <= named.last })
    // Nor later, on whatever still comes.
    let count = bench.recorder.exchanges.count
    _ = bench.feed(request(late + 4))
    #expect(bench.recorder.exchanges.count == count)
  }

  @Test(arguments: [Cause.frames, .resets, .windowUpdates, .pings, .end])
  func `a stream that a GOAWAY names is answered, then the connection ends`(cause: Cause) throws {
    let bench = Bench(.http2)
    bench.recorder.answer = { _ in }
    _ = bench.feed(greeting + frame(1, 4, 1, postFields))
    if cause == .end {
      bench.connection.drain()
      _ = bench.taken()
    }
    #expect(farewells(bench.feed(provocation(cause))).count == 1 && !bench.connection.wantsClose)
    // The rest of the request comes after the GOAWAY.
    _ = bench.feed(frame(0, 1, 1, "late".bytes))
    #expect(bench.recorder.events.suffix(2) == ["body late", "ended"])
    bench.recorder.exchanges[0].respond(200, body: "done".bytes)
    let reply = frames(bench.taken()).filter { $0.stream == 1 }
    #expect(reply.map(\.type) == [1, 0] && reply.last?.payload == "done".bytes)
    #expect(bench.connection.wantsClose && bench.connection.leavesInput)
  }

  @Test func `a watch does not keep a connection that was sent away`() {
    let bench = Bench(.http2)
    bench.recorder.answer = { $0.sendHeaders(200) }
    _ = bench.feed(greeting + request(1) + provocation(.frames))
    bench.connection.tick(at: start + .seconds(9))
    #expect(!bench.connection.wantsClose)
    bench.connection.tick(at: start + .seconds(10))
    #expect(bench.connection.wantsClose)
  }

  @Test func `clients of gRPC may measure the bandwidth in every round trip`() {
    let bench = Bench(.http2)
    _ = bench.feed(greeting)
    for number in 0..<(5 * Limits.HTTP2.idleFrameBurst) {
      let said = bench.feed(request(UInt32(2 * number + 1)))
      guard frames(said).contains(where: { $0.type == 0 }) else { break }
      _ = bench.feed(bandwidthPing)
    }
    #expect(!bench.connection.wantsClose && bench.recorder.exchanges.count == 5 * Limits.HTTP2.idleFrameBurst)
  }

  @Test func `pings that answer nothing are a flood, also where they may come at any time`() {
    let bench = Bench()
    bench.connection.context.pingPolicy = PingPolicy(minTime: .zero, permitWithoutStream: true)
    let free = ServerConnection(bench.connection.context, now: start)
    greeting.withSpan { free.receive($0, at: start) }
    var count = 0
    while !free.wantsClose, count < 10_000 {
      bandwidthPing.withSpan { free.receive($0, at: start) }
      free.flush()
      free.output.removeAll()
      count += 1
    }
    #expect(count <= Limits.HTTP2.idleFrameBurst + 2)
  }

  @Test func `streams over the limit are refused and not begun`() {
    let bench = Bench()
    bench.connection.context.maxConcurrentStreams = 2
    let few = ServerConnection(bench.connection.context, start: .http2, now: start)
    bench.recorder.answer = { _ in }
    (greeting + request(1) + request(3) + request(5)).withSpan { few.receive($0, at: start) }
    few.flush()
    #expect(bench.recorder.exchanges.count == 2)
    let refusal = frames(few.output.writer.bytes).first { $0.type == 3 }
    #expect(refusal?.stream == 5 && refusal?.payload == [0, 0, 0, 7])
  }

  @Test func `a client knows which of its calls a lost connection cannot have carried`() throws {
    let pair = Pair { $0.maxConcurrentStreams = 1 }
    pair.recorder.answer = { _ in }
    pair.run()
    for path in ["/1", "/2"] { _ = try pair.open(Request("GET", path, authority: "h")) }
    pair.run()
    pair.client.connectionLost()
    #expect(Set(pair.caller.events) == ["failed connectionLost", "failed notProcessed"])
  }
}
