import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdStateMachine
import EtcdWatchers
import Testing

@testable import EtcdMirror

/// A mirror has received twenty revisions whose previous records a watcher needs, and which are not in memory.
@Suite struct ColdMirrorTests {
  private let cluster: MirroredStore = MirroredStore()
  private let backend: ColdBackend = ColdBackend()
  private let revisions: [Int64]
  private var hub: WatchHub { cluster.mirror.hub }

  init() throws {
    cluster.nextBackend = backend
    for number in 0..<20 { cluster.put("k\(number)") }
    cluster.run()
    let hub = cluster.mirror.hub
    _ = try hub.create(
      on: hub.openStream(now: cluster.now), key: [0], rangeEnd: [0], startRevision: 0,
      options: .previousPair)
    backend.evict()
    revisions = (0..<20).map { [cluster] in $0 % 2 == 0 ? cluster.put("k\($0)") : cluster.delete("k\($0)") }
    cluster.deliver()
  }

  @Test func `the watcher stays synced, and gets a response for each revision`() {
    #expect(hub.counters.slowWatchers == 0 && hub.output.isEmpty)
    cluster.run()
    #expect(hub.output.deliveries.map(\.revision) == revisions)
    #expect(hub.output.changes.allSatisfy { cluster.mirror.store.previousRecord(of: $0)?.isEmpty == false })
    #expect(backend.blockingReads == 0 && backend.rounds <= 2)
  }

  @Test func `the revisions survive the end of their stream`() throws {
    cluster.mirror.watchEnded(stream: try #require(cluster.mirror.upstream?.number), now: cluster.now)
    #expect(hub.output.deliveries.map(\.revision) == revisions)
  }

  @Test func `a read that hangs stalls the mirror`() {
    #expect(cluster.mirror.isStalled(now: cluster.now + Limits.Mirror.diskWaitTime))
  }
}
