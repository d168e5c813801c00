import EtcdBase
import EtcdMVCC
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMirror

@Suite struct LargeRevisionTests {
  private let cluster: MirroredStore = MirroredStore()
  private let keys: [String] = (10_000..<12_500).map { "k\($0)" }
  private var mirror: Mirror { cluster.mirror }

  init() {
    cluster.put(together: keys)
    cluster.run()
  }

  private func expectSameKeys(at revision: Int64 = 0) {
    let replies = cluster.replies(RangeRequest(key: [0], rangeEnd: [0], revision: revision))
    #expect(replies.mirror == replies.member)
  }

  @Test func `a large deletion takes several steps, and is never shown in part`() throws {
    let stream: StreamID = mirror.hub.openStream(now: cluster.now)
    _ = try mirror.hub.create(on: stream, key: keys[7].bytes, rangeEnd: [], startRevision: 0)
    let deletion: Int64 = cluster.delete("k", "l")
    cluster.put(keys[7], "again")
    cluster.deliver()
    var counts: [Int] = [mirror.store.keyCount]
    while mirror.step(now: cluster.now) { counts.append(mirror.store.keyCount) }
    #expect(counts.count > 3 && Set(counts) == [keys.count, 1])
    cluster.run()
    for revision in [deletion - 1, deletion, 0] { expectSameKeys(at: revision) }
    let changes: [Change] = mirror.hub.output.deliveries.flatMap(mirror.hub.output.changes)
    #expect(changes.map(\.isDelete) == [true, false])
    cluster.restart(keeping: mirror.store.backend)
    #expect(mirror.store.currentRevision == deletion + 1 && mirror.store.keyCount == 1)
  }

  @Test func `another large revision is applied event by event`() {
    cluster.put(together: keys)
    cluster.put("z")
    cluster.run()
    expectSameKeys()
  }

  @Test func `fragments have the events and the other fields of their message`() throws {
    let events: [KVEvent] = keys.prefix(50).map { KVEvent(kv: KeyValue(key: $0.bytes, modRevision: 3)) }
    for isFragment in [false, true] {
      let whole = WatchResponse(
        header: ResponseHeader(revision: 3), watchID: 9, fragment: isFragment, events: events)
      let parts: [WatchResponse] = try whole.encoded().withSpan { WatchFragments.split($0, limit: 100) }.map {
        try WatchResponse(decoding: $0)
      }
      #expect(parts.count > 3 && parts.flatMap(\.events) == events)
      #expect(parts.allSatisfy { $0.watchID == 9 && $0.header == whole.header })
      #expect(parts.dropLast().allSatisfy { $0.fragment } && parts.last?.fragment == isFragment)
    }
  }
}
