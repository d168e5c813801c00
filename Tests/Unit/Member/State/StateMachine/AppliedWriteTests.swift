import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire
import Testing

@testable import EtcdStateMachine
@testable import EtcdV2Tree

/// A write gets a definite error only if it has changed nothing.
@Suite final class AppliedWriteTests {
  private let state: StateMachine
  private var index: UInt64 = 0

  /// One of two members, whose quota nothing fits.
  init() {
    let backend = MemoryBackend()
    let tree = V2Store()
    let membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    for id: UInt64 in 1...2 { membership.add(MemberRecord(id: MemberID(id), peerURLs: ["http://m\(id):2380"])) }
    state = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: StateMachine.Options(quota: Quota(quotaBackendBytes: 1), seed: 1))
  }

  @discardableResult
  private func apply(_ body: InternalRaftRequest.Body) -> Applied {
    index += 1
    let data: Bytes = InternalRaftRequest(body: body, header: RequestHeader(id: index)).encoded()
    return state.apply(Entry(term: 1, index: index, data: data), now: Instant(nanoseconds: 0)) { _ in true }
  }

  private func failure(_ applied: Applied) -> RPCStatus? {
    if case .failed(let status) = applied.result { status } else { nil }
  }

  private func failure(of operations: RequestOp...) -> RPCStatus? {
    failure(apply(.txn(TxnRequest(success: operations))))
  }

  @Test func `a write that exceeds the quota succeeds and asks for the alarm`() {
    let writes: [InternalRaftRequest.Body] = [
      .put(PutRequest(key: "a".bytes)), .txn(TxnRequest(success: [op(put: "b", "v")])),
      .leaseGrant(LeaseGrantRequest(ttl: 60, id: 7)),
    ]
    for write in writes {
      let applied: Applied = apply(write)
      #expect(failure(applied) == nil && applied.exceedsQuota, "\(write)")
    }
    #expect(state.store.currentRevision == 3 && state.lessor.exists(LeaseID(7)))
    #expect(!apply(.deleteRange(DeleteRangeRequest(key: "a".bytes))).exceedsQuota)
  }

  @Test func `a transaction whose range fails says whether it has written`() {
    for _ in 0..<3 { apply(.put(PutRequest(key: "a".bytes))) }
    apply(.compaction(CompactionRequest(revision: 4)))
    #expect(failure(of: op(delete: "missing"), op(get: "a", at: 2)) == .compacted)
    #expect(state.store.currentRevision == 4)
    #expect(failure(of: op(put: "b", "v"), op(get: "a", at: 2)) == .applied(but: .compacted))
    #expect(failure(of: op(put: "c", "v"), op(get: "a", at: 99)) == .applied(but: .futureRevision))
    #expect(state.store.currentRevision == 6)
  }

  @Test func `the alarm lets nested puts pass only at the cluster version of Go etcd 3.4`() {
    apply(.alarm(AlarmRequest(action: .activate, memberID: 1, alarm: .nospace)))
    let nested: RequestOp = op(txn: TxnRequest(success: [op(put: "a", "v")]))
    state.membership.version = .v35
    #expect(failure(of: nested) == .noSpace)
    state.membership.version = .v34
    #expect(failure(of: nested, op(put: "b", "v")) == .noSpace)
    #expect(state.store.currentRevision == 1)
    #expect(failure(of: nested) == nil)
  }
}
