import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// What the log of a stopped member says about its cluster: members, version and v2 keys, as of the last entry in its store.
struct ReplayedLog {
  let tree = V2Store()
  let membership: ClusterMembership
  /// The entries behind the snapshot, also those not in the store yet.
  let entries: [Entry]
  let snapshot: SnapshotMetadata

  /// - Parameter index: the consistent index of the store.
  /// - Parameter isStored: whether the store knows a member, also as a removed one.
  init(_ directory: DataDirectory, through index: UInt64, isStored: (MemberID) -> Bool = { _ in false }) throws
  {
    let disk = SystemDisk()
    let saved = try directory.startingSnapshot(disk)
    snapshot = saved?.metadata ?? SnapshotMetadata()
    let log = try WAL.read(disk, in: directory.wal, at: WALSnapshot(index: snapshot.index, term: snapshot.term))
    entries = log.entries
    let clusterID = ClusterID(try WALMetadata(decoding: log.metadata).clusterID)
    // To a store that has all entries, the state machine adds only what is not in stores.
    let backend = MemoryBackend()
    backend.consistentIndex = index
    membership = ClusterMembership(clusterID: clusterID, tree: tree, backend: backend)
    if let data = saved?.data, !data.isEmpty {
      try tree.recover(data)
      try membership.recover()
    }
    let state = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: 0))
    for entry in entries where entry.index <= index {
      // Only the member knew its `--max-learners`. Its store shows which learners it accepted.
      if entry.type == .confChange, let change = try? ConfChange(decoding: entry.data ?? []) {
        membership.maxLearners = isStored(MemberID(change.nodeID)) ? .max : Limits.Raft.learners
      }
      _ = state.apply(entry, now: Instant(nanoseconds: 0)) { _ in false }
    }
  }

  /// Term of the entry at `index`.
  func term(at index: UInt64) -> UInt64 { entries.last { $0.index <= index }?.term ?? snapshot.term }

  /// The members as Raft sees them.
  var confState: ConfState {
    ConfState(
      voters: membership.voters.map(\.id.rawValue),
      learners: membership.members.filter(\.isLearner).map(\.id.rawValue))
  }
}
