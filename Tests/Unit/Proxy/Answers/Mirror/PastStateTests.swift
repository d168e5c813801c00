import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdWire
import Testing

@testable import EtcdMirror

/// A mirror whose copy is two revisions ahead of the permitted one, which was the newest 20 seconds earlier.
@Suite struct PastStateTests {
  private let cluster: MirroredStore = MirroredStore {
    $0.outageStaleness = .seconds(36_000)
    $0.historyTime = .seconds(60)
  }
  private let all: RangeRequest = RangeRequest(key: "a".bytes, rangeEnd: [0])
  private let permitted: Permitted
  /// A member's reply to `all` at the permitted revision.
  private let pastReply: Bytes

  private var mirror: Mirror { cluster.mirror }

  init() {
    cluster.put("a", "old")
    cluster.run()
    permitted = Permitted(revision: cluster.put("b", "old"), freshSince: cluster.now)
    pastReply = cluster.replies(all).member
    cluster.put("a", "new")
    cluster.delete("b")
    pass(.seconds(20))
    mirror.permitted = permitted
  }

  private func pass(_ span: TimeSpan) {
    cluster.run()
    cluster.advance(span)
    cluster.run()
  }

  private func setOutage(_ isOn: Bool) {
    cluster.isAway = isOn
    mirror.isClusterAway = isOn
  }

  private func access(at revision: Int64 = 0) -> MirrorAccess {
    mirror.access(to: RangeRequest(key: "a".bytes, revision: revision), now: cluster.now)
  }

  @Test func `only an outage shows the permitted revision`() {
    #expect(cluster.replies(all).mirror == cluster.replies(all).member)
    setOutage(true)
    #expect(mirror.header.revision == permitted.revision && cluster.replies(all).mirror == pastReply)
    mirror.permitted?.revision = .max
    #expect(cluster.replies(all).mirror == cluster.replies(all).member)
    mirror.permitted = permitted
    setOutage(false)
    #expect(cluster.replies(all).mirror == cluster.replies(all).member)
  }

  @Test func `a read of a later revision is forwarded`() {
    setOutage(true)
    #expect(access(at: permitted.revision) == .now(isOld: true))
    #expect(access(at: permitted.revision + 1) == .passOn)
    let later = RangeRequest(key: "a".bytes, revision: permitted.revision + 1)
    let txn = TxnRequest(failure: [RequestOp(request: .requestRange(later))])
    #expect(mirror.access(to: txn, now: cluster.now) == .passOn)
  }

  @Test(arguments: [0, 1] as [Int64]) func `nothing is served below the history`(revision: Int64) {
    setOutage(true)
    mirror.permitted?.revision = revision
    #expect(access() == .passOn)
    #expect(!mirror.canServe(WatchCreateRequest(key: "a".bytes), now: cluster.now))
  }

  @Test func `the age is that of the shown state`() {
    setOutage(true)
    #expect(mirror.age(now: cluster.now) == .seconds(20) && mirror.copyAge(now: cluster.now) == .zero)
    pass(mirror.options.outageStaleness - .seconds(10))
    #expect(access() == .passOn)
    mirror.permitted?.freshSince = nil
    #expect(mirror.age(now: cluster.now) == .always)
    mirror.permitted?.revision = mirror.store.currentRevision
    #expect(access() == .now(isOld: true))
  }

  @Test(arguments: [false, true]) func `the history outlasts a long outage`(restarts: Bool) {
    if restarts {
      mirror.store.backend.commitAndWait()
      cluster.restart(keeping: (mirror.store.backend as? MemoryStore)?.reopened())
      mirror.permitted = permitted
    }
    setOutage(true)
    for _ in 0..<100 { pass(.seconds(100)) }
    #expect(access() == .now(isOld: true) && cluster.replies(all).mirror == pastReply)
    // Clients resume their watches from the revision that they were shown.
    setOutage(false)
    for _ in 0..<3 { pass(.seconds(5)) }
    let resumed = WatchCreateRequest(key: "a".bytes, startRevision: permitted.revision + 1)
    #expect(mirror.canServe(resumed, now: cluster.now))
    for _ in 0..<10 { pass(.seconds(30)) }
    #expect(!mirror.canServe(resumed, now: cluster.now))
  }

  @Test func `the whole copy is verified while a past revision is shown`() {
    setOutage(true)
    cluster.isAway = false
    mirror.memberConnected(now: cluster.now)
    cluster.run()
    #expect(cluster.historyChanges.isEmpty && !mirror.isVerifying)
  }
}
