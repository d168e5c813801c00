import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMVCC
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// The Raft snapshot and the WAL of a member that is not running. They hold its v2 keys, and after a crash its last writes.
package struct StoppedLog {
  private let snapshot: RaftSnapshot?
  private let wal: WALContents

  package init(_ disk: any Disk, _ directory: DataDirectory) throws {
    snapshot = try SnapStore(disk, directory: directory.snap, log: .silent).newest(knownToLogIn: directory.wal)
    let start = snapshot?.metadata ?? SnapshotMetadata()
    wal = try WAL.read(disk, in: directory.wal, at: WALSnapshot(index: start.index, term: start.term))
  }

  package var start: SnapshotMetadata { snapshot?.metadata ?? SnapshotMetadata() }
  /// The leader may have acknowledged later entries, too.
  package var committedIndex: UInt64 { wal.state.commit }

  /// An upper bound for the revisions that the entries after this index add.
  ///
  /// - Parameter state: as of that index. It shows which of the first entries delete nothing.
  package func countWrites(after index: UInt64, in state: StateMachine? = nil) -> Int {
    wal.entries.filter { $0.index > index && $0.type == .normal }.reduce(0) { count, entry in
      let store = count == 0 ? state?.store : nil
      let mayWrite =
        switch (try? InternalRaftRequest(decoding: entry.data ?? []))?.body {
        case .put?, .txn?: true
        case .deleteRange(let request)?: store?.count(below: request.key, request.rangeEnd) != 0
        case .leaseRevoke(let request)?: store?.keyCount(of: LeaseID(request.id)) != 0
        default: false
        }
      return mayWrite ? count + 1 : count
    }
  }

  /// Applies the entries that the member's store lacks. The store must reach `start`.
  package func replay(into store: any DurableStore, through index: UInt64, maxLearners: Int = .max) throws
    -> StateMachine
  {
    let tree = V2Store()
    let clusterID = ClusterID(try WALMetadata(decoding: wal.metadata).clusterID)
    let membership = ClusterMembership(clusterID: clusterID, tree: tree, backend: store)
    membership.maxLearners = maxLearners
    if let data = snapshot?.data, !data.isEmpty {
      try tree.recover(data)
      try membership.recover()
    }
    let state = StateMachine(
      backend: store, v2: tree, membership: membership,
      options: StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: 0))
    _ = ForcedCluster.apply(wal.entries.filter { $0.index <= index }, after: start, to: state)
    try store.commitUnlessFull()
    return state
  }
}
