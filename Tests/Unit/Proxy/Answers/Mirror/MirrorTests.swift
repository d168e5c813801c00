import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdWire
import Testing

@testable import EtcdMirror

@Suite struct MirrorTests {
  @Test(arguments: [false, true]) func `a refused mirror retries rarely, whatever its clients read`(
    isLoaded: Bool
  ) {
    let cluster = MirroredStore()
    cluster.put("k")
    if isLoaded { cluster.run() }
    func requestsInAMinute() -> Int {
      let before = cluster.pages + cluster.confirmations
      for _ in 0..<600 {
        cluster.mirror.wait(Reader(), revision: 0, now: cluster.now)
        cluster.advance(.milliseconds(100))
        cluster.run()
      }
      return cluster.pages + cluster.confirmations - before
    }
    cluster.refusal = .authFailed
    _ = requestsInAMinute()
    #expect((1...6).contains(requestsInAMinute()))
    cluster.refusal = nil
    cluster.mirror.memberConnected(now: cluster.now)
    cluster.run()
    #expect(
      cluster.mirror.access(to: RangeRequest(key: "k".bytes), now: cluster.now)
        == .afterConfirmation(revision: 0))
  }

  @Test func `the mirror replies with the bytes of a member`() {
    let cluster = MirroredStore()
    var random = SeededRandom(seed: 7)
    func change() {
      let key = "k\(random.below(300))"
      switch random.below(6) {
      case 0: cluster.delete(key)
      case 1: cluster.put(together: [key, "a", "b\(random.below(9))"])
      default: cluster.put(key, String(repeating: "x", count: random.below(40)))
      }
    }
    for _ in 0..<2_000 { change() }
    cluster.run()
    let loaded = cluster.mirror.store.currentRevision
    #expect(loaded == cluster.store.currentRevision && cluster.pages > 1)
    for _ in 0..<500 { change() }
    cluster.run()
    var requests = [RangeRequest(key: "a".bytes, rangeEnd: [0]), RangeRequest(key: "k7".bytes)]
    for target in [RangeRequest.SortTarget.version, .create, .mod, .value] {
      requests.append(
        RangeRequest(key: "k".bytes, rangeEnd: "l".bytes, limit: 9, sortOrder: .descend, sortTarget: target))
    }
    for revision in [loaded, loaded + 1, loaded + 100] {
      requests.append(RangeRequest(key: "a".bytes, rangeEnd: [0], limit: 100, revision: revision))
    }
    for request in requests {
      let replies = cluster.replies(request)
      #expect(replies.mirror == replies.member, "\(request)")
    }
  }

  @Test func `a read needs a confirmation that began after it`() {
    let cluster = MirroredStore()
    cluster.run()
    cluster.advance(.seconds(2))
    let first = Reader()
    // The idle confirmation is under way. It may have an older revision than this read must see.
    cluster.mirror.wait(first, revision: 0, now: cluster.now)
    cluster.run()
    #expect(first.outcome == nil)
    cluster.advance(Limits.Mirror.confirmationInterval)
    cluster.run()
    #expect(first.outcome == .current)
  }

  @Test func `many reads share one confirmation`() {
    let cluster = MirroredStore()
    cluster.run()
    cluster.advance(.milliseconds(500))
    let before = cluster.confirmations
    let readers = (0..<1_000).map { _ in Reader() }
    for reader in readers { cluster.mirror.wait(reader, revision: 0, now: cluster.now) }
    cluster.run()
    cluster.advance(Limits.Mirror.confirmationInterval)
    cluster.run()
    #expect(readers.allSatisfy { $0.outcome == .current })
    #expect(cluster.confirmations - before <= 2)
  }

  @Test func `few reads do not wait and many cost little`() {
    let cluster = MirroredStore()
    for _ in 0..<2 {
      cluster.run()
      cluster.advance(.milliseconds(900))
    }
    /// Reads in rounds, as fast as they are answered. Returns the milliseconds that they waited.
    func read(rounds: Int, of count: Int) -> Int {
      var waited = 0
      for _ in 0..<rounds {
        let readers = (0..<count).map { _ in Reader() }
        for reader in readers { cluster.mirror.wait(reader, revision: 0, now: cluster.now) }
        cluster.run()
        while readers.last?.outcome == nil, waited < 10_000 {
          cluster.advance(.milliseconds(1))
          cluster.run()
          waited += 1
        }
      }
      return waited
    }
    #expect(read(rounds: 200, of: 1) == 0)
    _ = read(rounds: 30, of: 400)
    let before = cluster.confirmations
    #expect((2_900...3_100).contains(read(rounds: 100, of: 400)))
    #expect(cluster.confirmations - before == 100)
  }

  @Test func `a revision is applied when all ranges have passed it`() {
    let cluster = MirroredStore([KeyRange("a".bytes, "b".bytes), KeyRange("x".bytes, "y".bytes)])
    cluster.run()
    cluster.hidesProgress = true
    let revision = cluster.put("a1")
    cluster.run()
    #expect(cluster.mirror.store.currentRevision < revision)
    cluster.hidesProgress = false
    cluster.advance(Limits.Mirror.progressInterval)
    cluster.run()
    #expect(cluster.mirror.store.currentRevision == revision)
    let both = cluster.put(together: ["a1", "x1", "m"])
    cluster.run()
    #expect(cluster.mirror.store.currentRevision == both && cluster.mirror.store.keyCount == 2)
  }

  @Test func `a restart continues with the stored copy`() {
    let cluster = MirroredStore()
    for number in 0..<200 { cluster.put("k\(number)") }
    cluster.run()
    cluster.put("k5", "later")
    cluster.delete("k6")
    cluster.run()
    let pages = cluster.pages
    cluster.mirror.store.backend.commitAndWait()
    cluster.restart(keeping: (cluster.mirror.store.backend as? MemoryStore)?.reopened())
    #expect(cluster.mirror.store.keyCount == 199)
    cluster.put("k7", "during the restart")
    cluster.run()
    #expect(cluster.pages == pages)
    let replies = cluster.replies(RangeRequest(key: "k".bytes, rangeEnd: "l".bytes))
    #expect(replies.mirror == replies.member)
  }

  /// Kills the proxy at any moment: within a copy, a compaction or a commit.
  @Test(arguments: 1...100)
  func `what is on disk is always a state of the cluster`(seed: UInt64) {
    var random = SeededRandom(seed: seed)
    let cluster = MirroredStore { $0.historyTime = .zero }
    cluster.commits = .onDemand
    for _ in 0..<400 {
      let key = "k\(random.below(8))"
      switch random.below(12) {
      case 0...4: cluster.put(key)
      case 5, 6: cluster.delete(key)
      case 7: cluster.put(together: ["k1", "k2"])
      case 8: (cluster.mirror.store.backend as? MemoryStore)?.completeCommit()
      case 9: cluster.advance(.seconds(Int64(random.below(40))))
      case 10 where random.below(4) == 0:
        cluster.restart(keeping: (cluster.mirror.store.backend as? MemoryStore)?.reopened())
      default: cluster.run()
      }
    }
    cluster.run()
    cluster.advance(.seconds(10))
    cluster.run()
    #expect(cluster.contradictions == [] && cluster.historyChanges == [])
    let replies = cluster.replies(RangeRequest(key: "k".bytes, rangeEnd: "l".bytes))
    #expect(replies.mirror == replies.member)
  }

  @Test func `an unfinished copy is not used`() {
    let backend = MemoryStore()
    let half = Store(backend: backend, leases: NoLeases())
    half.beginCopy(at: 9)
    let pair = KeyValue(key: "a".bytes, createRevision: 5, modRevision: 5, version: 1)
    #expect(half.copy(pair))
    let cluster = MirroredStore()
    cluster.restart(keeping: backend.reopened())
    #expect(cluster.mirror.state == .loading && cluster.mirror.store.keyCount == 0)
  }

  @Test func `a compaction during a cut loads everything anew`() {
    let cluster = MirroredStore()
    cluster.put("a")
    cluster.run()
    cluster.isAway = true
    cluster.restart(keeping: cluster.mirror.store.backend)
    cluster.run()
    cluster.delete("a")
    cluster.put("b")
    cluster.put("c")
    cluster.compact(cluster.store.currentRevision)
    cluster.isAway = false
    for _ in 0..<4 {
      cluster.advance(.seconds(5))
      cluster.run()
    }
    let replies = cluster.replies(RangeRequest(key: "a".bytes, rangeEnd: [0]))
    #expect(replies.mirror == replies.member)
    #expect(cluster.mirror.state == .following)
  }

  @Test func `the history ends after its time`() {
    let cluster = MirroredStore { $0.historyTime = .seconds(60) }
    for _ in 0..<5 { cluster.put("a") }
    cluster.run()
    for _ in 0..<5 { cluster.put("a") }
    cluster.run()
    let old = cluster.store.currentRevision - 2
    func canRead() -> Bool {
      cluster.mirror.access(to: RangeRequest(key: "a".bytes, revision: old), now: cluster.now) != .passOn
    }
    #expect(canRead())
    for _ in 0..<10 {
      cluster.advance(.seconds(20))
      cluster.run()
    }
    #expect(!canRead())
    #expect(!cluster.mirror.canServe(WatchCreateRequest(key: "a".bytes, startRevision: old), now: cluster.now))
    #expect(
      cluster.replies(RangeRequest(key: "a".bytes)).mirror
        == cluster.replies(RangeRequest(key: "a".bytes)).member)
  }

  @Test func `a read goes to a member if the mirror cuts its revision during the confirmation`() throws {
    let cluster = MirroredStore()
    cluster.run()
    let old = cluster.put("a")
    let newest = cluster.put("a")
    cluster.run()
    let past = Reader()
    let present = Reader()
    cluster.mirror.wait(past, revision: old, now: cluster.now)
    cluster.mirror.wait(present, revision: 0, now: cluster.now)
    try cluster.mirror.store.compact(at: newest)
    for _ in 0..<2 {
      cluster.run()
      cluster.advance(.milliseconds(50))
    }
    cluster.run()
    #expect(past.outcome == .passOn && present.outcome == .current)
  }

  @Test func `a mirror that is too large stops once`() {
    let cluster = MirroredStore { $0.maxBytes = 40_000 }
    cluster.put("a")
    cluster.run()
    #expect(cluster.mirror.state == .following)
    for number in 0..<100 { cluster.put("k\(number)", String(repeating: "x", count: 1_000)) }
    for _ in 0..<5 {
      cluster.run()
      cluster.advance(.seconds(1))
    }
    #expect(cluster.mirror.state == .stopped && cluster.usedBytesWhenStopped ?? 0 > 40_000)
    #expect(cluster.mirror.store.keyCount == 0)
    let reader = Reader()
    cluster.mirror.wait(reader, revision: 0, now: cluster.now)
    #expect(reader.outcome == .passOn)
    #expect(
      cluster.mirror.access(to: RangeRequest(key: "a".bytes, serializable: true), now: cluster.now) == .passOn)
  }

  @Test(arguments: [TimeSpan.zero, .seconds(60), .always])
  func `an outage is bridged as configured`(outageStaleness: TimeSpan) {
    let cluster = MirroredStore {
      $0.maxStaleness = .seconds(10)
      $0.outageStaleness = outageStaleness
    }
    cluster.put("a")
    cluster.run()
    cluster.advance(.seconds(1))
    cluster.run()
    cluster.isAway = true
    func access(_ isSerializable: Bool, after span: TimeSpan) -> MirrorAccess {
      cluster.advance(span)
      cluster.run()
      return cluster.mirror.access(
        to: RangeRequest(key: "a".bytes, serializable: isSerializable), now: cluster.now)
    }
    #expect(access(true, after: .seconds(5)) == .now(isOld: true))
    #expect(access(false, after: .zero) == (outageStaleness == .zero ? .passOn : .now(isOld: true)))
    #expect(access(true, after: .seconds(10)) == (outageStaleness == .zero ? .passOn : .now(isOld: true)))
    #expect(access(false, after: .seconds(100)) == (outageStaleness == .always ? .now(isOld: true) : .passOn))
    cluster.isAway = false
    for _ in 0..<3 { _ = access(false, after: .seconds(5)) }
    #expect(access(false, after: .zero) == .afterConfirmation(revision: 0))
  }

  @Test func `a cluster that was restored from a backup is loaded anew`() {
    let cluster = MirroredStore()
    for _ in 0..<5 { cluster.put("a") }
    cluster.run()
    let kept = cluster.mirror.store.backend
    let restored = MirroredStore()
    restored.put("b")
    restored.restart(keeping: kept)
    restored.run()
    restored.advance(.seconds(2))
    restored.run()
    #expect(restored.mirror.store.currentRevision == 2)
    let replies = restored.replies(RangeRequest(key: "a".bytes, rangeEnd: [0]))
    #expect(replies.mirror == replies.member)
  }
}
