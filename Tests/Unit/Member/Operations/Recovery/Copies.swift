import EtcdBackend
import EtcdBase
import EtcdRecovery
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

let original = History(system: RandomID(1), timeline: RandomID(1), origin: .bootstrapped)
let stranger = History(system: RandomID(2), timeline: RandomID(2), origin: .bootstrapped)
let members = (1...3).map { MemberRecord(id: MemberID($0), peerURLs: ["http://m\($0):2380"]) }

/// The statement of a member that has served.
func statement(
  _ id: UInt64, _ claim: CopyRecord.Claim = .known(original), edit: (inout CopyStatement) -> Void = { _ in }
)
  -> CopyStatement
{
  var statement = CopyStatement(
    member: MemberID(id), cluster: ClusterID(7),
    record: CopyRecord(directory: RandomID(id), isNew: true, claim: claim))
  edit(&statement)
  return statement
}

/// A member of a cluster of three, reduced to its keeper.
final class Member {
  let state: StateMachine
  let releases: ClusterReleases
  let keeper: HistoryKeeper

  init(
    _ id: UInt64, _ claim: CopyRecord.Claim, isNew: Bool = true, lastTerm: UInt64 = 1,
    role: MemberRole = .usual,
    peerPort: PeerPortRecord = .open, verifiesRecord: PeerPortEntry.Verifier? = nil
  ) {
    let (tree, backend) = (V2Store(), MemoryBackend())
    let membership = ClusterMembership(clusterID: ClusterID(7), tree: tree, backend: backend)
    membership.adopt(members, clusterID: ClusterID(7))
    state = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: .init(quota: Quota(quotaBackendBytes: 0), seed: 1))
    releases = ClusterReleases(own: MemberID(id), role: role, state)
    var record = CopyRecord(directory: RandomID(id), isNew: isNew, claim: claim)
    record.peerPort = peerPort
    keeper = HistoryKeeper(
      record, own: MemberID(id), state, releases, start: LogPoint(index: 3, term: 1), lastTerm: lastTerm,
      edition: 0, verifiesRecord: verifiesRecord)
  }

  var statement: CopyStatement { keeper.statement(term: 0) }

  /// Commits entries of one term. An empty text is a leader's first entry.
  @discardableResult
  func commit(term: UInt64, _ texts: String...) -> Member {
    for text in texts { commit(term: term, data: text.bytes) }
    return self
  }

  func commit(term: UInt64, data: Bytes) {
    keeper.committed(Entry(term: term, index: keeper.record.lineage.end.index + 1, data: data))
  }

  func proposal(leader: UInt64) -> History? {
    keeper.proposal(leader: MemberID(leader), isLinked: { _ in true }, unixSeconds: 5) { 9 }
  }
}
