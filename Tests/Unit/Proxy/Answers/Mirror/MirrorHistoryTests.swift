import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdMirror

/// A mirror whose cluster is replaced by a fork: two stores with a common beginning.
@Suite struct MirrorHistoryTests {
  /// Small copies are compared in full, large ones by their last changes.
  static let sizes: [Int] = [3, 2_500]
  private let prefix = [KeyRange("k".bytes, "l".bytes)]

  private func fork(keys: Int, _ coverage: [KeyRange] = []) -> (old: MirroredStore, new: MirroredStore) {
    let (old, new) = (MirroredStore(coverage), MirroredStore(coverage))
    for cluster in [old, new] { for number in 0..<keys { cluster.put("k\(number)") } }
    old.run()
    return (old, new)
  }

  private func settle(_ cluster: MirroredStore) {
    for _ in 0..<3 {
      cluster.run()
      cluster.advance(.seconds(2))
    }
    cluster.run()
  }

  private func isEqual(_ cluster: MirroredStore) -> Bool {
    let replies = cluster.replies(RangeRequest(key: "k".bytes, rangeEnd: "l".bytes))
    return replies.mirror == replies.member
  }

  /// Lets the mirror resume at `new` with a read waiting. That read must not be answered from the old copy.
  private func expectReload(from old: MirroredStore, at new: MirroredStore, restarts: Bool = false) {
    settle(old)
    old.mirror.store.backend.commitAndWait()
    if restarts {
      new.restart(keeping: (old.mirror.store.backend as? MemoryStore)?.reopened())
    } else {
      new.replace(old)
    }
    let reader = Reader()
    new.mirror.wait(reader, revision: 0, now: new.now)
    new.run()
    #expect(reader.outcome == .passOn)
    settle(new)
    #expect(new.pages > 0 && isEqual(new))
  }

  @Test(arguments: sizes, [(0, false), (1, false), (5, false), (0, true), (1, true), (5, true)])
  func `a restored cluster is noticed when it is behind, level or ahead`(
    keys: Int, after: (writes: Int, restarts: Bool)
  ) {
    let (old, new) = fork(keys: keys)
    old.put("k1", "undone")
    for _ in 0..<after.writes { new.put("k1", "other") }
    expectReload(from: old, at: new, restarts: after.restarts)
    #expect(new.historyChanges.count == 1)
  }

  @Test(arguments: sizes) func `a fork is noticed although its last write is the same`(keys: Int) {
    let (old, new) = fork(keys: keys)
    old.put("k1", "undone")
    new.put("k1", "other")
    for cluster in [old, new] { cluster.put("k2", "heartbeat") }
    expectReload(from: old, at: new)
  }

  @Test(arguments: sizes, [false, true]) func `a fork is noticed after a deletion`(keys: Int, restarts: Bool) {
    let (old, new) = fork(keys: keys)
    old.delete("k1")
    new.put("k2", "other")
    expectReload(from: old, at: new, restarts: restarts)
  }

  @Test(arguments: sizes) func `a mirror of a prefix notices a fork after its last change`(keys: Int) {
    let (old, new) = fork(keys: keys, prefix)
    for _ in 0..<5 { old.put("x") }
    new.put("k2", "other")
    for _ in 0..<9 { new.put("x") }
    expectReload(from: old, at: new)
  }

  @Test(arguments: [false, true]) func `a follower's restart does not download a small copy`(losesWatch: Bool) {
    let cluster = fork(keys: 500).old
    cluster.contactSince = cluster.now
    settle(cluster)
    let before = cluster.sentKeys
    if losesWatch { cluster.replace(cluster) } else { cluster.mirror.memberConnected(now: cluster.now) }
    settle(cluster)
    #expect(cluster.sentKeys - before == Limits.ProxyHistory.recentChanges && !cluster.mirror.isVerifying)
  }

  @Test(arguments: [(nil, 3), (1, 3), (0, 4)] as [(Int64?, UInt64)])
  func `a small copy is compared in full at another member, connection or term`(delay: Int64?, term: UInt64) {
    let (old, new) = fork(keys: 3)
    new.contactSince = delay.map { old.now + .seconds($0) }
    new.term = term
    old.put("k1", "undone")
    new.put("k1", "other")
    for cluster in [old, new] { for _ in 0..<20 { cluster.put("k2", "heartbeat") } }
    expectReload(from: old, at: new)
  }

  @Test func `a copy whose revision is compacted is loaded again`() {
    let (old, new) = fork(keys: 3)
    old.put("k1", "undone")
    new.put("k1", "other")
    new.compact(new.put("k2"))
    expectReload(from: old, at: new)
  }

  @Test(arguments: sizes, [false, true]) func `the same history is not loaded again`(keys: Int, isPrefix: Bool)
  {
    let (old, new) = fork(keys: keys, isPrefix ? prefix : [])
    for cluster in [old, new] {
      cluster.delete("k1")
      cluster.put("x")
    }
    settle(old)
    new.put("k2", "later")
    new.replace(old)
    let reader = Reader()
    new.mirror.wait(reader, revision: 0, now: new.now)
    new.run()
    new.advance(Limits.Mirror.progressInterval)
    new.run()
    #expect(reader.outcome == .current && new.pages == 0 && new.historyChanges == [] && isEqual(new))
  }

  @Test func `a copy whose pages came from two histories is never shown`() {
    let (old, new) = (MirroredStore(), MirroredStore())
    for (cluster, value) in [(old, "undone"), (new, "other")] {
      for number in 0..<200 { cluster.put("k\(number)", value) }
    }
    // One step each for the store and for the first page.
    old.step()
    old.step()
    new.replace(old)
    for _ in 0..<10 where new.mirror.state == .loading { new.step() }
    let request = RangeRequest(key: "k1".bytes, serializable: true)
    #expect(old.pages == 1 && new.mirror.access(to: request, now: new.now) == .passOn)
    #expect(!new.mirror.canServe(WatchCreateRequest(key: "k1".bytes), now: new.now))
    settle(new)
    #expect(new.historyChanges.count == 1 && isEqual(new))
  }

  @Test(arguments: [(0, ""), (0, Mirror.historyChangedReason), (1, Mirror.historyChangedReason)])
  func `a restore is noticed when the watch ends as compacted`(writes: Int, reason: String) {
    let (old, new) = fork(keys: 3)
    old.put("k1", "undone")
    settle(old)
    for _ in 0..<writes { new.put("k1", "other") }
    new.replace(old, cancelReason: reason)
    settle(new)
    #expect(new.historyChanges.count == 1 && isEqual(new))
  }

  @Test func `a stored copy of another timeline is dropped before any comparison`() {
    func history(_ timeline: UInt64) -> History {
      History(system: RandomID(1), timeline: RandomID(timeline), origin: .restored)
    }
    let (old, new) = fork(keys: 3)
    old.mirror.membersReported(history(1), now: old.now)
    old.mirror.store.backend.commitAndWait()
    new.restart(keeping: (old.mirror.store.backend as? MemoryStore)?.reopened())
    new.mirror.membersReported(nil, now: new.now)
    #expect(new.mirror.history == history(1) && new.mirror.store.keyCount == 3)
    new.mirror.membersReported(history(2), now: new.now)
    #expect(new.mirror.access(to: RangeRequest(key: "k1".bytes, serializable: true), now: new.now) == .passOn)
    settle(new)
    #expect(new.historyChanges.count == 1 && MirrorRecord(in: new.mirror.store.backend)?.history == history(2))
  }
}
