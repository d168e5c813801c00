import EtcdBase
import Testing

@testable import EtcdServer

/// When the event loop writes to the log itself.
@Suite struct LoneWritesTests {
  private final class Client {
    var writes = LoneWrites()
    var clock = Instant(nanoseconds: 1_000_000_000)

    /// One write whose sync takes `sync`, after a pause. Returns whether the loop did it.
    func write(_ sync: TimeSpan = .microseconds(100), after pause: TimeSpan = .microseconds(100)) -> Bool {
      clock = clock + pause
      let isOwn = writes.mayWrite(isAlone: true, at: clock)
      clock = clock + sync
      writes.synced(sync, at: clock)
      if isOwn { writes.wrote(until: clock) }
      return isOwn
    }
  }

  @Test func `a client on its own is served on the shortest way`() {
    let client = Client()
    for _ in 0..<100 { #expect(client.write()) }
  }

  @Test func `with others, writes go to the thread, and come back later`() {
    let client = Client()
    #expect(client.write())
    let besideOthers = client.writes.mayWrite(isAlone: false, at: client.clock)
    #expect(!besideOthers)
    let refused = (0..<(Limits.WAL.sharedWrites + 1)).filter { _ in !client.write() }
    #expect(refused.count == Limits.WAL.sharedWrites)
    // Requests that are there at the end of a sync come from several clients.
    #expect(client.write() && !client.write(after: .microseconds(5)))
  }

  @Test func `a slow disk never holds the loop`() {
    let slow = Client()
    _ = slow.write(.milliseconds(12))
    #expect(!slow.write(.milliseconds(12)) && !slow.write(.milliseconds(12)))
    let stalled = Client()
    for _ in 0..<20 { #expect(stalled.write()) }
    _ = stalled.write(Limits.WAL.stalledSyncTime + .milliseconds(1))
    for _ in 0..<200 { #expect(!stalled.write()) }
    #expect(stalled.write(after: Limits.WAL.afterStallTime))
  }
}
