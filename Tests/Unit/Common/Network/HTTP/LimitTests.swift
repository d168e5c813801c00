import EtcdBase
import Testing

@testable import EtcdHTTP

private let greeting = preface + frame(4, 0, 0)
private let postFields: Bytes = [0x83, 0x86, 0x84, 0x41, 0x01, 0x68]

private func at(_ seconds: Int64) -> Instant { start + .seconds(seconds) }

extension Bench {
  /// Lets time pass and gives what is said then.
  fileprivate func tick(_ seconds: Int64) -> Bytes {
    connection.tick(at: at(seconds))
    return taken()
  }
  /// Feeds the same again and again until the connection is given up, at most `rounds` times.
  fileprivate func flood(_ rounds: Int, _ bytes: (Int) -> Bytes) -> (rounds: Int, said: Bytes) {
    var said = Bytes()
    for round in 0..<rounds {
      if connection.wantsClose { return (round, said) }
      said += feed(bytes(round))
    }
    return (rounds, said)
  }
}

/// The code and text of the last GOAWAY.
private func goAway(_ output: Bytes) -> String? {
  guard let last = frames(output).last(where: { $0.type == 7 }) else { return nil }
  return "\(last.payload[7]) \(String(utf8: last.payload.dropFirst(8)))"
}

@Suite struct TimeLimitTests {
  @Test func `a client that never begins is left`() {
    for start in [ServerConnection.Start.sniff, .http1, .http2] {
      let bench = Bench(start)
      _ = bench.tick(9)
      #expect(!bench.connection.wantsClose)
      _ = bench.tick(10)
      #expect(bench.connection.wantsClose)
    }
  }

  @Test func `a block of fields that begins must end, also a later one`() {
    let bench = Bench(.http2)
    _ = bench.feed(greeting + frame(1, 5, 1, getFields))
    #expect(bench.feed(frame(1, 1, 3, getFields), at: at(100)).isEmpty)
    _ = bench.tick(109)
    #expect(!bench.connection.wantsClose)
    #expect(goAway(bench.tick(110)) == "11 header_timeout")
    #expect(bench.connection.wantsClose)
  }

  @Test func `a later head under HTTP/1 must end too, and is told`() {
    let bench = Bench()
    _ = bench.answer(to: "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
    _ = bench.feed("GET / HT".bytes, at: at(100))
    #expect(bench.tick(109).isEmpty)
    #expect(String(utf8: bench.tick(110)).hasPrefix("HTTP/1.1 408 Request Timeout"))
    #expect(bench.connection.wantsClose)
  }

  @Test func `a body under HTTP/1 must come, a slow one may take its time`() {
    let bench = Bench()
    let head = "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 1000000\r\n\r\n"
    _ = bench.feed(head.bytes + Bytes(repeating: 1, count: 10 * 1024), at: at(0))
    #expect(bench.tick(39).isEmpty && !bench.connection.wantsClose)
    #expect(String(utf8: bench.tick(40)).hasPrefix("HTTP/1.1 408 Request Timeout"))
    #expect(bench.connection.wantsClose)
    #expect(bench.recorder.events.last == "cancelled")
  }

  @Test func `a body under HTTP/2 must come`() {
    let bench = Bench(.http2)
    _ = bench.feed(greeting + frame(1, 4, 1, postFields) + frame(0, 0, 1, [1, 2, 3]))
    _ = bench.tick(29)
    #expect(bench.recorder.exchanges[0].didSendHead == false)
    let said = bench.tick(30)
    #expect(bench.recorder.exchanges[0].isClosed && !bench.connection.wantsClose)
    #expect(frames(said).contains { $0.type == 1 && $0.stream == 1 })
  }

  @Test func `connections without a request are closed after a while, one with a request never`() {
    let one = Bench()
    _ = one.answer(to: "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
    _ = one.tick(599)
    #expect(!one.connection.wantsClose)
    _ = one.tick(600)
    #expect(one.connection.wantsClose)

    let two = Bench(.http2)
    _ = two.feed(greeting)
    _ = two.tick(1799)
    #expect(!two.connection.wantsClose)
    #expect(goAway(two.tick(1800)) == "0 idle")
    #expect(two.connection.wantsClose)

    let watching = Bench(.http2)
    watching.recorder.answer = { $0.sendHeaders(200) }
    _ = watching.feed(greeting + frame(1, 5, 1, getFields))
    for hour in 0..<2 { _ = watching.tick(Int64(hour) * 3600) }
    #expect(!watching.connection.wantsClose)
  }

  @Test func `a connection without new requests forgets the heads that it kept, a busy one does not`() {
    let bench = Bench(.http2)
    var wasKnown: [Bool] = []
    bench.recorder.began = {
      wasKnown.append($0.headNote != nil)
      $0.headNote = ByteBudget()
    }
    _ = bench.feed(greeting + frame(1, 5, 1, getFields))
    // The same head, with its authority from the table.
    let repeated: Bytes = [0x82, 0x86, 0x84, 0xBE]
    for (stream, seconds) in [(3, [1, 29]), (5, [30, 58]), (7, [59, 89]), (9, [90])] as [(UInt32, [Int64])] {
      for second in seconds { _ = bench.tick(second) }
      _ = bench.feed(frame(1, 5, stream, repeated))
    }
    #expect(wasKnown == [false, true, true, false, true])
  }

  @Test func `a reply that nobody takes for minutes is ended, not what shares its connection`() {
    let bench = Bench(.http2)
    bench.recorder.answer = { $0.respond(200, body: Bytes(repeating: 7, count: 200_000)) }
    _ = bench.feed(greeting + frame(1, 5, 1, getFields))
    bench.recorder.answer = { $0.sendHeaders(200) }
    _ = bench.feed(frame(1, 5, 3, getFields))
    _ = bench.tick(1)
    _ = bench.tick(300)
    #expect(!bench.recorder.exchanges[0].isClosed)
    #expect(frames(bench.tick(301)).map(\.stream) == [1])
    #expect(bench.recorder.exchanges[0].isClosed && !bench.recorder.exchanges[1].isClosed)
    #expect(!bench.connection.wantsClose)
  }
}

@Suite struct FloodTests {
  @Test func `resets by the peer, and resets that it provokes`() {
    let reset = Bench(.http2)
    reset.recorder.answer = { _ in }
    _ = reset.feed(greeting)
    let first = reset.flood(10_000) { round in
      let id = UInt32(2 * round + 1)
      return frame(1, 5, id, getFields) + frame(3, 0, id, [0, 0, 0, 8])
    }
    #expect(first.rounds <= Limits.HTTP2.resetBurst + 1 && goAway(first.said) == "11 too_many_resets")

    // A window over its bound makes us reset the stream (CVE-2025-8671).
    let provoked = Bench(.http2)
    provoked.recorder.answer = { _ in }
    _ = provoked.feed(greeting)
    let second = provoked.flood(10_000) { round in
      let id = UInt32(2 * round + 1)
      return frame(1, 4, id, postFields) + frame(8, 0, id, [0x7F, 0xFF, 0xFF, 0xFF])
    }
    #expect(second.rounds <= Limits.HTTP2.resetBurst + 2 && goAway(second.said)?.hasPrefix("11 ") == true)
  }

  @Test(arguments: [
    frame(3, 0, 3, [0, 0, 0, 8]), frame(8, 0, 3, [0, 0, 0, 1]), frame(0, 1, 3, [1, 2]),
    frame(2, 0, 3, [0, 0, 0, 3, 9]),
  ])
  func `a frame for a stream that was never opened is ignored, unless it is one of a flood`(stray: Bytes) {
    let bench = Bench(.http2)
    let output = bench.feed(greeting + stray + frame(1, 5, 5, getFields))
    #expect(goAway(output) == nil && bench.recorder.events == ["began GET /", "ended"])
    let flooded = Bench(.http2)
    _ = flooded.feed(greeting)
    #expect(goAway(flooded.flood(1_000_000) { _ in stray }.said)?.hasPrefix("11 ") == true)
  }

  @Test func `CONTINUATION frames`() {
    let bench = Bench(.http2)
    _ = bench.feed(greeting + frame(1, 1, 1, getFields))
    let (rounds, said) = bench.flood(100) { _ in frame(9, 0, 1, [0x00, 1, 0x61, 1, 0x62]) }
    #expect(rounds <= Limits.HTTP2.continuationFrames + 1 && goAway(said) == "11 too_many_frames")
  }

  @Test(arguments: [
    frame(0, 0, 1), frame(0, 8, 1, [3, 0, 0, 0]), frame(4, 0, 0), frame(2, 0, 1, [0, 0, 0, 0, 9]),
  ])
  func `frames that do nothing`(one: Bytes) {
    let bench = Bench(.http2)
    bench.recorder.answer = { _ in }
    _ = bench.feed(greeting + frame(1, 4, 1, postFields))
    let (rounds, said) = bench.flood(10_000) { _ in one }
    // Once more as many while the open stream might still be answered.
    #expect(rounds <= 2 * (Limits.HTTP2.idleFrameBurst + 1) && goAway(said) == "11 too_many_frames")
  }

  @Test func `acknowledgements nobody reads`() {
    let bench = Bench(.http2)
    _ = bench.feed(greeting)
    let many = Bytes((0..<1_500).flatMap { _ in frame(4, 0, 0) })
    many.withSpan { bench.connection.receive($0, at: start) }
    #expect(bench.connection.wantsClose && goAway(bench.taken()) == "11 too_many_frames")
  }

  @Test func `a client may widen the window of each stream that it opens`() {
    let bench = Bench(.http2)
    _ = bench.feed(greeting)
    for number in 0..<7_000 {
      let id = UInt32(2 * number + 1)
      _ = bench.feed(
        frame(1, 5, id, getFields) + frame(8, 0, id, [0, 0, 0, 1]) + frame(8, 0, id, [0, 0, 0, 1]))
    }
    #expect(!bench.connection.wantsClose)
  }

  @Test func `WINDOW_UPDATE frames, but not those that answer data`() {
    let bench = Bench(.http2)
    _ = bench.feed(greeting)
    let (rounds, said) = bench.flood(20_000) { _ in frame(8, 0, 0, [0, 0, 0, 1]) }
    #expect(rounds <= Limits.HTTP2.windowUpdateBurst + 1 && goAway(said) == "11 too_many_window_updates")

    let reader = Bench(.http2)
    reader.recorder.answer = { $0.sendHeaders(200) }
    _ = reader.feed(greeting + frame(1, 5, 1, getFields))
    for _ in 0..<20_000 {
      reader.recorder.exchanges[0].send([1, 2, 3])
      _ = reader.taken()
      _ = reader.feed(frame(8, 0, 0, [0, 0, 0, 3]) + frame(8, 0, 1, [0, 0, 0, 3]))
    }
    #expect(!reader.connection.wantsClose)
  }

  @Test func `heads that are too large`() {
    let bench = Bench(.http2)
    // An entry of 4,000 bytes in the table, then named over and over: a small frame, a huge list.
    let value = Bytes(repeating: 0x76, count: 4_000)
    let entry: Bytes = [0x40, 1, 0x78, 0x7F, 0xA1, 0x1E] + value
    _ = bench.feed(greeting + frame(1, 5, 1, [0x82, 0x86, 0x84, 0x01, 0x01, 0x68] + entry))
    let plain: Bytes = [0x82, 0x86, 0x84, 0x01, 0x01, 0x68]
    let large = plain + Bytes(repeating: 0xBE, count: 20)
    let (rounds, said) = bench.flood(10_000) { frame(1, 5, UInt32(2 * $0 + 3), large) }
    #expect(rounds <= Limits.HTTP2.idleFrameBurst + 1 && goAway(said) == "11 too_many_frames")
    #expect(bench.recorder.exchanges.count == 1)

    let other = Bench(.http2)
    let bomb = plain + Bytes(repeating: 0xBE, count: 4_000)
    let last = other.feed(greeting + frame(1, 5, 1, plain + entry) + frame(1, 5, 3, bomb))
    #expect(other.connection.wantsClose && goAway(last) == "11 head_too_large")
  }

  @Test func `pipelined requests whose replies are not taken`() {
    let bench = Bench()
    let page = Bytes(repeating: 0x61, count: 100_000)
    bench.recorder.answer = { $0.respond(200, body: page) }
    let many = String(repeating: "GET / HTTP/1.1\r\nHost: h\r\n\r\n", count: 100).bytes
    many.withSpan { bench.connection.receive($0, at: start) }
    #expect(bench.connection.output.count < Limits.Connection.outputHighWaterBytes + 200_000)
    #expect(!bench.connection.wantsRead)
    #expect(bench.recorder.exchanges.count < 12)
    #expect(bench.taken().count > 100 * page.count)
  }
}

@Suite struct TurnTests {
  @Test func `a read that begins very many requests is dealt with over several turns`() {
    let bench = Bench(.http2)
    bench.connection.turn.isLimited = true
    _ = bench.feed(greeting)
    let fields = getFields + [0, 1, 0x78, 60] + Bytes(repeating: 0x76, count: 60)
    let many = Bytes((0..<800).flatMap { frame(1, 5, UInt32(2 * $0 + 1), fields) })
    var said = bench.feed(many)
    #expect(bench.connection.turn.hasLaterInput && !bench.connection.wantsRead)
    var turns = 1
    while bench.connection.turn.hasLaterInput {
      #expect(bench.recorder.exchanges.count < 250 * turns)
      bench.connection.receiveLater(at: start)
      said += bench.taken()
      turns += 1
    }
    #expect(turns > 2 && bench.connection.wantsRead)
    #expect(frames(said).filter { $0.type == 0 && $0.flags == 1 }.count == 800)
  }

  @Test func `messages on one stream share turns too, however the bytes were cut`() {
    for cut in [100_000, 1_000] {
      let bench = Bench(.http2)
      bench.connection.turn.isLimited = true
      _ = bench.feed(greeting + frame(1, 4, 1, postFields))
      var messages = 0
      bench.recorder.tookBody = { exchange, _ in
        exchange.noteMessage()
        messages += 1
      }
      let many = Bytes((0..<2_000).flatMap { _ in frame(0, 0, 1, [0, 0, 0, 0, 2, 0x0A, 0]) })
      // One read of the socket, which TLS gives out record by record.
      for start in stride(from: 0, to: many.count, by: cut) {
        many[start..<min(start + cut, many.count)].withSpan {
          bench.connection.receive($0, at: EtcdHTTPTests.start)
        }
      }
      var turns = 1
      while bench.connection.turn.hasLaterInput {
        #expect(
          messages <= turns * (Limits.Connection.requestsPerTurn + Limits.Connection.bytesPerTurnCheck / 16))
        #expect(!bench.connection.wantsRead)
        _ = bench.taken()
        bench.connection.receiveLater(at: start)
        turns += 1
      }
      #expect(messages == 2_000 && turns > 4)
    }
  }

  @Test func `pipelined requests share turns too, and a large body needs none`() {
    let bench = Bench()
    bench.connection.turn.isLimited = true
    let many = String(repeating: "GET / HTTP/1.1\r\nHost: h\r\n\r\n", count: 1_500)
    _ = bench.feed(many.bytes)
    #expect(bench.connection.turn.hasLaterInput)
    while bench.connection.turn.hasLaterInput {
      bench.connection.receiveLater(at: start)
      _ = bench.taken()
    }
    #expect(bench.recorder.exchanges.count == 1_500)
    // Nor is any forgotten when the client has ended before all turns are over.
    let ended = Bench()
    ended.connection.turn.isLimited = true
    _ = ended.feed(many.bytes)
    #expect(ended.connection.inputEnded(at: start) && !ended.connection.wantsClose)
    while ended.connection.turn.hasLaterInput {
      ended.connection.receiveLater(at: start)
      _ = ended.taken()
    }
    #expect(ended.recorder.exchanges.count == 1_500 && ended.connection.wantsClose)
    let body =
      "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 60000\r\n\r\n".bytes + Bytes(repeating: 0x61, count: 60_000)
    #expect(!bench.feed(body).isEmpty && !bench.connection.turn.hasLaterInput)
  }
}

@Suite struct HeldByteTests {
  /// A connection whose peer has opened its windows wide, or not at all.
  private func bench(_ budget: ByteBudget = ByteBudget(), streams: Int) -> Bench {
    let bench = Bench()
    bench.connection.context.budget = budget
    bench.recorder.answer = { _ in }
    _ = bench.feed(preface + frame(4, 0, 0, [0, 4, 0, 0, 0, 0]))
    for number in 0..<streams { _ = bench.feed(frame(1, 5, UInt32(2 * number + 1), getFields)) }
    return bench
  }

  @Test func `one reply may be large, many may not`() {
    let large = bench(streams: 1)
    large.recorder.exchanges[0].respond(
      200, body: Bytes(repeating: 1, count: Limits.Connection.droppedCallBytes + 10))
    #expect(!large.connection.wantsClose)

    // Of many the largest end, and the connection's other calls go on.
    let many = bench(streams: 81)
    let exchanges = many.recorder.exchanges
    let reply = Bytes(repeating: 1, count: 1024 * 1024)
    for exchange in exchanges.dropLast() { exchange.respond(200, body: reply) }
    let resets = frames(many.taken()).filter { $0.type == 3 }
    #expect(resets.count == exchanges.filter(\.isClosed).count && (15...17).contains(resets.count))
    #expect(resets.allSatisfy { $0.payload == [0, 0, 0, 11] })
    #expect(!many.connection.wantsClose && !exchanges[80].isClosed)
    #expect(many.connection.heldBytes <= Limits.Connection.droppedCallBytes + 1024 * 1024 + 81 * 1024)
  }

  @Test func `one stream may keep very many watchers, a second one may not`() {
    let two = bench(streams: 2)
    let exchanges = two.recorder.exchanges
    exchanges[0].noteKept(2 * Limits.Connection.droppedCallBytes)
    #expect(frames(two.taken()).allSatisfy { $0.type != 3 })
    exchanges[1].noteKept(Limits.Connection.droppedCallBytes + 4096)
    #expect(frames(two.taken()).count { $0.type == 3 } == 1 && !two.connection.wantsClose)
  }

  @Test func `a hundred readers that take nothing do not hold up one that reads on the same connection`() {
    let crowd = bench(streams: 102)
    let exchanges = crowd.recorder.exchanges
    for exchange in exchanges { exchange.sendHeaders(200) }
    let piece = Bytes(repeating: 1, count: 10_000)
    _ = crowd.feed(frame(8, 0, 0, [0x10, 0, 0, 0]) + frame(8, 0, 201, [0x10, 0, 0, 0]))
    for exchange in exchanges.prefix(101) {
      while exchange.canSend { exchange.send(piece) }
    }
    // A crowd's slow readers cost little each, and nothing where no window was ever open.
    #expect(crowd.connection.heldBytes < 2 * 1024 * 1024)
    _ = crowd.taken()
    // The reader takes 100 MB all the same.
    for _ in 0..<5_000 {
      #expect(exchanges[100].canSend)
      send(piece, times: 2, on: exchanges[100])
      _ = crowd.taken()
    }
    // A window that opens tells the producer.
    #expect(!exchanges[101].canSend)
    crowd.recorder.events = []
    _ = crowd.feed(frame(8, 0, 203, [0, 1, 0, 0]))
    #expect(crowd.recorder.events == ["drained"] && exchanges[101].canSend)
    send(piece, times: 8, on: exchanges[101])
    #expect(!exchanges[101].canSend)
    crowd.recorder.events = []
    _ = crowd.feed(frame(8, 0, 203, [0, 1, 0, 0]))
    #expect(crowd.recorder.events.contains("drained") && exchanges[101].canSend)
  }

  private func send(_ piece: Bytes, times: Int, on exchange: Exchange) {
    for _ in 0..<times { exchange.send(piece) }
  }

  @Test func `the books are even when everything is over`() {
    let budget = ByteBudget()
    do {
      let crowd = bench(budget, streams: 20)
      for exchange in crowd.recorder.exchanges {
        exchange.respond(200, body: Bytes(repeating: 1, count: 5_000))
      }
      #expect(budget.used >= 20 * (5_000 + Limits.Connection.streamOverheadBytes))
      crowd.recorder.exchanges[3].reset(.cancel)
      _ = crowd.feed(frame(8, 0, 1, [0, 1, 0, 0]) + frame(3, 0, 5, [0, 0, 0, 8]))
      crowd.connection.connectionLost()
    }
    #expect(budget.used == 0)
  }

  @Test func `when all hold too much the one that holds most is dropped`() {
    let budget = ByteBudget(tight: 2_000_000, limit: 3_000_000)
    let small = bench(budget, streams: 2)
    let greedy = bench(budget, streams: 20)
    budget.relieve = {
      for bench in [small, greedy].sorted(by: { $0.connection.heldBytes > $1.connection.heldBytes }).prefix(1) {
        bench.connection.drop("too_much_held")
      }
    }
    for exchange in small.recorder.exchanges { exchange.sendHeaders(200) }
    small.recorder.exchanges[0].send(Bytes(repeating: 1, count: 300_000))
    for exchange in greedy.recorder.exchanges {
      exchange.respond(200, body: Bytes(repeating: 1, count: 200_000))
    }
    #expect(greedy.connection.wantsClose && !small.connection.wantsClose)
    #expect(budget.used < 1_000_000 && budget.dropped == 1)
  }

  @Test func `a client is charged for its buffers on all connections, and loses only its own call`() {
    let budget = ByteBudget()
    let benches = [bench(budget, streams: 2), bench(budget, streams: 1), bench(budget, streams: 1)]
    let tenant = ObjectIdentifier(budget)
    for bench in benches {
      bench.recorder.exchanges[0].charge(to: tenant)
      bench.recorder.exchanges[0].noteBufferedReply(100_000)
    }
    let shared = benches[0].connection
    benches[0].recorder.exchanges[1].noteBufferedReply(200_000)
    #expect(budget.used >= 500_000)
    #expect(ServerConnection.greediestClient(of: benches.map { $0.connection })?.key == tenant)
    #expect(shared.endLargestCall(of: tenant))
    benches[0].recorder.exchanges[0].noteBufferedReply(0)
    #expect((200_000..<300_000).contains(shared.heldBytes))
  }

  @Test func `while bytes are tight replies may add little, under both versions`() {
    let budget = ByteBudget(tight: 1_000_000, limit: 100_000_000)
    let other = bench(budget, streams: 1)
    other.recorder.exchanges[0].respond(200, body: Bytes(repeating: 1, count: 1_000_000))
    let waiting = bench(budget, streams: 3)
    for exchange in waiting.recorder.exchanges { exchange.sendHeaders(200) }
    for exchange in waiting.recorder.exchanges.prefix(2) { exchange.send(Bytes(repeating: 1, count: 200_000)) }
    #expect(!waiting.recorder.exchanges[2].canSend)
    let plain = Bench()
    plain.connection.context.budget = budget
    plain.recorder.answer = { _ in }
    _ = plain.feed("GET / HTTP/1.1\r\nHost: h\r\n\r\n".bytes)
    plain.recorder.exchanges[0].sendHeaders(200)
    #expect(plain.recorder.exchanges[0].canSend)
    plain.recorder.exchanges[0].send(Bytes(repeating: 1, count: 20_000))
    #expect(!plain.recorder.exchanges[0].canSend)
    other.connection.connectionLost()
    #expect(waiting.recorder.exchanges[2].canSend && plain.recorder.exchanges[0].canSend)
  }

  /// A connection on which large requests have begun, each of `size` bytes.
  private func uploads(_ count: Int, size: Int) -> Bench {
    let crowd = bench(streams: 0)
    _ = crowd.feed(frame(4, 1, 0))  // our settings, and with them the larger window, are known
    crowd.recorder.consumes = false
    crowd.recorder.notesBodies = false
    crowd.recorder.tookBody = { exchange, bytes in
      exchange.keepRequest(bytes.count, gathered: exchange.receivedBytes, of: size)
    }
    for number in 0..<count { _ = crowd.feed(frame(1, 4, UInt32(2 * number + 1), postFields)) }
    return crowd
  }

  /// Sends as much on a stream as its first window takes; whether the window was opened again.
  private func fillWindow(_ crowd: Bench, _ number: Int, at now: Instant = start) -> Bool {
    let stream = UInt32(2 * number + 1)
    let part = frame(0, 0, stream, Bytes(repeating: 1, count: 16_384))
    var all = Bytes()
    for _ in 0..<16 { all += part }
    return frames(crowd.feed(all, at: now)).contains { $0.type == 8 && $0.stream == stream }
  }

  @Test func `large requests get reservations up to the limit, and lose them when they stall`() {
    let size = 2 * 1024 * 1024
    let capacity = Limits.Connection.largeRequestBytes / size
    let crowd = uploads(capacity + 3, size: size)
    let admitted = (0..<(capacity + 2)).map { fillWindow(crowd, $0) }
    let wanted = (0..<(capacity + 2)).map { $0 < capacity }
    #expect(admitted == wanted)
    // A stream that ends gives its room back to whoever waited longest.
    _ = crowd.feed(frame(3, 0, 3, [0, 0, 0, 8]))
    #expect(
      crowd.recorder.exchanges[capacity].memory.reservation.taken > 0
        && crowd.recorder.exchanges[capacity + 1].memory.reservation.taken == 0)
    // Nobody sends any more: a moment later there is room for all who come.
    #expect(!fillWindow(crowd, capacity + 2))
    for moment in [200, 400] {
      crowd.connection.tick(at: start + .milliseconds(Int64(moment)))
      crowd.connection.flush()
    }
    #expect(
      !crowd.connection.hasReservationWaiters
        && crowd.recorder.exchanges[capacity + 2].memory.reservation.taken > 0
    )
  }

  @Test func `a small request passes any number of large ones that wait`() {
    let crowd = uploads(90, size: 2 * 1024 * 1024)
    for number in 0..<90 { _ = fillWindow(crowd, number) }
    crowd.recorder.tookBody = nil
    crowd.recorder.consumes = true
    crowd.recorder.answer = { $0.respond(200) }
    for number in 90..<600 {
      let id = UInt32(2 * number + 1)
      let said = crowd.feed(frame(1, 4, id, postFields) + frame(0, 1, id, Bytes(repeating: 1, count: 16_384)))
      guard frames(said).contains(where: { $0.type == 1 && $0.stream == id }) else {
        Issue.record("request \(number) has no reply")
        return
      }
    }
  }

  @Test func `open requests with long heads are too much at some point`() {
    let crowd = bench(streams: 0)
    // An entry of 4,000 bytes in the table, then named again and again: a small frame, a head just below the bound.
    let entry: Bytes = [0x40, 1, 0x78, 0x7F, 0xA1, 0x1E] + Bytes(repeating: 0x76, count: 4_000)
    let plain: Bytes = [0x82, 0x86, 0x84, 0x01, 0x01, 0x68]  // nothing that would displace the entry
    _ = crowd.feed(frame(1, 5, 1, plain + entry))
    let fields = plain + Bytes(repeating: 0xBE, count: 14)
    let (rounds, _) = crowd.flood(2_000) { frame(1, 5, UInt32(2 * $0 + 3), fields) }
    // From then on each one that begins ends another.
    #expect(rounds == 2_000 && crowd.connection.context.budget.endedCalls > 1_000)
    #expect(crowd.connection.heldBytes < Limits.Connection.droppedCallBytes + 2 * 1024 * 1024)
  }

  @Test func `of requests that never end the slowest go, and the others stay`() {
    let crowd = bench(streams: 0)
    for number in 0..<300 {
      let id = UInt32(2 * number + 1)
      _ = crowd.feed(frame(1, 4, id, postFields) + frame(0, 0, id, Bytes(repeating: 1, count: 10 * number + 1)))
    }
    for exchange in crowd.recorder.exchanges { exchange.noteGathered(250_000) }
    #expect(!crowd.connection.wantsClose)
    #expect(crowd.connection.gatheredBytes <= Limits.Connection.incompleteRequestBytes)
    let ended = crowd.recorder.exchanges.map(\.didSendHead)
    #expect(ended[0] && !ended[299])
  }
}
