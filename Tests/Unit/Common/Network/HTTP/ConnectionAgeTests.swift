import EtcdBase
import Testing

@testable import EtcdHTTP

@Suite struct ConnectionAgeTests {
  private let request: Request = Request("GET", "/", authority: "h")

  @Test func `a connection without stream IDs is unavailable, and closes after its open calls`() throws {
    let pair = Pair()
    pair.recorder.answer = { _ in }
    pair.client.h2?.numbers.noteOpened(Limits.HTTP2.lastStreamID - 4)
    for _ in 0..<2 { _ = try pair.open(request) }
    #expect(!pair.client.isAvailable && pair.client.open(request, pair.caller) == nil)
    pair.run()
    for exchange in pair.recorder.exchanges {
      #expect(!pair.client.wantsClose)
      exchange.respond(200, HeaderList(), body: [])
      pair.run()
    }
    #expect(pair.caller.events == ["began 200", "ended", "began 200", "ended"])
    #expect(pair.client.wantsClose)
  }

  @Test(arguments: [Limits.HTTP2.lastStreamID, Limits.HTTP2.goAwayStreamID, Int32.max])
  func `a server sends a GOAWAY before stream IDs run out, and keeps open streams`(id: Int32) throws {
    let bench = Bench(.http2)
    bench.recorder.answer = { _ in }
    _ = bench.feed(preface + frame(4, 0, 0) + frame(1, 5, UInt32(id), getFields))
    bench.connection.tick(at: start + .seconds(1))
    let isDue = id > Limits.HTTP2.lastStreamID
    #expect(frames(bench.feed([])).contains { $0.type == 7 } == isDue)
    _ = bench.feed(frame(6, 1, 0, Bytes(repeating: 0, count: 8)))
    bench.connection.tick(at: start + .seconds(3_600))
    #expect(!bench.connection.wantsClose)
    try #require(bench.recorder.exchanges.first).respond(200, HeaderList(), body: [])
    #expect(frames(bench.feed([])).contains { $0.type == 1 && $0.stream == id })
    #expect(bench.connection.wantsClose == isDue)
  }

  @Test func `calls that are cancelled behind the server's stream limit do not pile up`() throws {
    let pair = Pair { $0.maxConcurrentStreams = 1 }
    pair.recorder.answer = { _ in }
    _ = try pair.open(request)
    pair.run()
    for _ in 0..<3 { try pair.open(request).cancel() }
    pair.run()
    #expect(pair.client.h2?.requests.waiting.count == 0)
  }

  @Test func `heads are told apart after four billion table entries`() {
    let bench = Bench(.http2)
    bench.recorder.answer = { _ in }
    _ = bench.feed(preface + frame(4, 0, 0))
    // The next entry's number would wrap around to 4, the static entry `:path /`.
    bench.connection.h2?.decoder.renumber(from: 1 << 32 - HPACK.staticCount + 3)
    bench.connection.tick(at: start)
    let authority: Bytes = [0x01, 0x01, 0x68]
    _ = bench.feed(frame(1, 5, 1, [0x82, 0x86, 0x44, 2] + "/a".bytes + authority))
    _ = bench.feed(frame(1, 5, 3, [0x82, 0x86, 0x84] + authority))
    #expect(bench.recorder.exchanges.map(\.path) == ["/a", "/"])
  }
}
