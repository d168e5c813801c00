import EtcdBase
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

/// Disaster recovery after the majority is lost: makes a one-member cluster from one member's data.
///
/// Appends the removal of all other members to the log, as if the cluster had committed it. Entries that are not known to be
/// committed are committed, because the lost leader may have acknowledged them; 3.4 drops them. Use it (`--force-new-cluster`) only
/// if the others are gone for good: one that comes back would form a second cluster with the same id.
/// As etcd 3.4: etcdserver/raft.go, restartAsStandaloneNode and createConfigChangeEnts.
package struct ForcedCluster {
  /// The log's entries and state afterwards.
  package private(set) var entries: [Entry]
  package private(set) var state: HardState
  /// New entries, to be appended to the log on disk.
  package private(set) var appended: [Entry] = []

  /// - Parameters:
  ///   - confState: the members as of the snapshot before `entries`.
  ///   - peerURLs: this member's peer URLs, for a log that does not know its id. A backup has such a log, since it gets an id
  ///     of its own.
  package init(
    of id: MemberID, _ confState: ConfState, _ entries: [Entry], _ state: HardState, peerURLs: [String] = []
  ) {
    self.entries = entries
    self.state = state
    var voters = Set(confState.voters)
    var learners = Set(confState.learners)
    for change in Self.changes(in: entries) { Self.follow(change, &voters, &learners) }
    // Also if the log already ends with this member alone: Raft needs the others to commit their removal.
    self.state.commit = max(state.commit, entries.last?.index ?? 0)
    // A torn write may have lost the term of the last entries.
    self.state.term = max(state.term, entries.last?.term ?? 1)
    // First, so that there is always a voter.
    let isKnown = voters.contains(id.rawValue)
    if !isKnown { addVoter(id, isPromotion: learners.contains(id.rawValue)) }
    for other in voters.union(learners).sorted() where other != id.rawValue {
      append(.removeNode, other)
    }
    // The member that the backup was made from may have the same addresses. It is removed first, since two members cannot share
    // them.
    if !isKnown, !learners.contains(id.rawValue) {
      append(.updateNode, id.rawValue, MemberRecord(id: id, peerURLs: peerURLs).json)
    }
  }

  private mutating func addVoter(_ id: MemberID, isPromotion: Bool) {
    append(.addNode, id.rawValue, MemberRecord(id: id, peerURLs: []).changeContext(isPromotion: isPromotion))
  }

  /// The indexes of the uncommitted changes that would remove this member or give it other peer URLs. A forced start skips them. Changes of
  /// other members stay, because later entries may refer to those members, and all of them are removed in the end.
  package static func abandonedChanges(of id: MemberID, in entries: [Entry], committed: UInt64) -> [UInt64] {
    entries.filter { entry in
      guard entry.index > committed, let change = change(in: entry) else { return false }
      return change.nodeID == id.rawValue && [.removeNode, .updateNode].contains(change.type)
    }.map(\.index)
  }

  /// The log with empty entries at these indexes.
  package static func skipping(_ indexes: [UInt64], in entries: [Entry]) -> [Entry] {
    entries.map { indexes.contains($0.index) ? Entry(term: $0.term, index: $0.index) : $0 }
  }

  /// The members that the cluster may have: an uncommitted addition or promotion may have been committed elsewhere, and an uncommitted
  /// removal may not.
  package static func possibleMembership(
    of clusterID: ClusterID, _ snapshot: RaftSnapshot?, _ entries: [Entry], committed: UInt64
  ) throws(V2RecoveryError) -> ClusterMembership {
    let kept = entries.filter { $0.index <= committed || change(in: $0)?.type != .removeNode }
    return try membership(of: clusterID, snapshot, kept)
  }

  /// The members with their addresses, as of the end of the log.
  package static func membership(
    of clusterID: ClusterID, _ snapshot: RaftSnapshot?, _ entries: [Entry]
  ) throws(V2RecoveryError) -> ClusterMembership {
    let tree = V2Store()
    let membership = ClusterMembership(clusterID: clusterID, tree: tree, backend: nil)
    if let data = snapshot?.data, !data.isEmpty {
      try tree.recover(data)
      try membership.recover()
    }
    for change in changes(in: entries) {
      do throws(MembershipError) {
        try membership.validate(change)
        try membership.apply(change)
      } catch { continue }  // it was refused when it was applied, too
    }
    return membership
  }

  /// Applies a log without a running replica. Returns its end, with the members that Raft would have there.
  package static func apply(_ entries: [Entry], after start: SnapshotMetadata, to state: StateMachine)
    -> SnapshotMetadata
  {
    guard let last = entries.last else { return start }
    var voters = Set(start.confState.voters)
    var learners = Set(start.confState.learners)
    for entry in entries {
      let applied = state.apply(entry, now: Instant(nanoseconds: 0)) { _ in false }
      if let verdict = applied.change, verdict.isAccepted { follow(verdict.change, &voters, &learners) }
    }
    let end = SnapshotMetadata(
      confState: ConfState(voters: voters.sorted(), learners: learners.sorted()), index: last.index,
      term: last.term)
    state.store(end)
    return end
  }

  private static func changes(in entries: [Entry]) -> [ConfChange] { entries.compactMap(change(in:)) }

  private static func change(in entry: Entry) -> ConfChange? {
    entry.type == .confChange ? try? ConfChange(decoding: entry.data ?? []) : nil
  }

  private static func follow(_ change: ConfChange, _ voters: inout Set<UInt64>, _ learners: inout Set<UInt64>) {
    switch change.type {
    case .addNode:
      voters.insert(change.nodeID)
      learners.remove(change.nodeID)
    case .addLearnerNode: learners.insert(change.nodeID)
    case .removeNode:
      voters.remove(change.nodeID)
      learners.remove(change.nodeID)
    default: break
    }
  }

  private mutating func append(_ type: ConfChangeType, _ node: UInt64, _ context: Bytes? = nil) {
    let change: ConfChange = ConfChange(type: type, nodeID: node, context: context)
    let index = state.commit + 1
    let entry = Entry(type: .confChange, term: state.term, index: index, data: change.encoded())
    entries.append(entry)
    appended.append(entry)
    state.commit = index
  }
}
