import EtcdBase
import EtcdMVCC
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMirror

/// What a mirror does and reports when its copy falls behind.
@Suite struct MirrorProgressTests {
  private let serializable = RangeRequest(key: "a".bytes, serializable: true)

  private func pass(_ seconds: Int, in cluster: MirroredStore) {
    for _ in 0..<seconds * 20 {
      cluster.advance(.milliseconds(50))
      cluster.run()
    }
  }

  @Test func `a revision that no watch can deliver makes the mirror reload`() {
    let cluster = MirroredStore()
    cluster.run()
    cluster.hub.slice.responseBytes = 40
    cluster.mirror.watchEnded(stream: cluster.mirror.upstream?.number ?? 0, now: cluster.now)
    let revision = cluster.put(together: ["a", "b", "c", "d"])
    cluster.hub.output = WatchOutput()
    pass(10, in: cluster)
    #expect(cluster.mirror.store.currentRevision == revision && cluster.mirror.isFollowing(now: cluster.now))
  }

  @Test func `without progress replies, a small mirror notices that its watch is silent`() {
    let cluster = MirroredStore([KeyRange("a".bytes, "b".bytes)])
    cluster.mirror.progressReplies = .useless
    pass(1, in: cluster)
    let revision = cluster.put("a")
    cluster.hub.output = WatchOutput()
    pass(10, in: cluster)
    #expect(cluster.mirror.store.currentRevision == revision && cluster.mirror.isFollowing(now: cluster.now))
  }

  @Test func `a mirror whose reads are refused stops following`() {
    let cluster = MirroredStore()
    pass(1, in: cluster)
    #expect(cluster.mirror.isFollowing(now: cluster.now))
    cluster.refusal = .authFailed
    pass(6, in: cluster)
    #expect(!cluster.mirror.isFollowing(now: cluster.now))
  }

  @Test(arguments: [RPCStatus.noLeader, RPCStatus(.unavailable, RPCStatus.tooManyRequests.message)])
  func `failed confirmations alone let the mirror serve no stale read`(status: RPCStatus) {
    let cluster = MirroredStore { $0.outageStaleness = .always }
    pass(1, in: cluster)
    cluster.refusal = status
    pass(6, in: cluster)
    let access = cluster.mirror.access(to: RangeRequest(key: "a".bytes), now: cluster.now)
    #expect(access == .afterConfirmation(revision: 0))
  }

  @Test func `a read that waits for a confirmation is released when an outage begins`() {
    let cluster = MirroredStore()
    let reader = Reader()
    pass(1, in: cluster)
    cluster.mirror.wait(reader, revision: 0, now: cluster.now)
    cluster.isAway = true
    #expect(reader.outcome == .passOn)
  }

  @Test func `a serializable read waits for a revision that the proxy has already served`() {
    let cluster = MirroredStore()
    pass(1, in: cluster)
    let revision = cluster.put("a")
    #expect(
      cluster.mirror.access(to: serializable, served: revision, now: cluster.now)
        == .afterConfirmation(revision: 0))
    cluster.run()
    #expect(cluster.mirror.access(to: serializable, served: revision, now: cluster.now) == .now(isOld: false))
  }

  @Test(arguments: [Mirror.ProgressReplies.unknown, .useless])
  func `a mirror assumes that it is current only if its upstream is known to give no proof`(
    replies: Mirror.ProgressReplies
  ) {
    let cluster = MirroredStore([KeyRange("a".bytes, "b".bytes)])
    cluster.mirror.progressReplies = replies
    cluster.run()
    cluster.put("other")
    pass(20, in: cluster)
    #expect(cluster.mirror.isFollowing(now: cluster.now) == (replies == .useless))
  }

  @Test func `an assumption ends when the upstream turns out to give proof`() {
    let cluster = MirroredStore([KeyRange("a".bytes, "b".bytes)])
    cluster.mirror.progressReplies = .useless
    cluster.run()
    let revision = cluster.put("other")
    pass(20, in: cluster)
    #expect(cluster.mirror.access(to: serializable, served: revision, now: cluster.now) == .now(isOld: false))
    cluster.mirror.progressReplies = .reliable
    #expect(cluster.mirror.access(to: serializable, served: revision, now: cluster.now) == .passOn)
    #expect(cluster.mirror.age(now: cluster.now) >= .seconds(20))
    pass(2, in: cluster)
    #expect(cluster.mirror.access(to: serializable, served: revision, now: cluster.now) == .now(isOld: false))
  }
}
