import EtcdBackend
import EtcdBase
import EtcdBootstrap
import EtcdDisk
import EtcdInterfaces
import EtcdMVCC
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWAL
import EtcdWire

// What the services and the housekeeping see of the replica and its store.

extension ReplicaDriver: ReplicaStatus {
  var id: MemberID { replica.id }
  var clusterID: ClusterID { replica.stateMachine.membership.clusterID }
  var isLeader: Bool { replica.isLeader }
  var isAlone: Bool { replica.isOnlyVoter }
  var isLearner: Bool { replica.isLearner }
  var isWitness: Bool { replica.isWitness }
  var isStopping: Bool { replica.isStopped }
  func meets(_ need: LeaderNeed) -> Bool {
    let dropsEntries: Bool = replica.isStalled && !replica.isLeader
    return switch need {
    case .answers: replica.reachesLeader
    case .entries: !dropsEntries && replica.followsLeader
    case .currentState: !dropsEntries && replica.isCurrent
    }
  }
  var areCommitsStalled: Bool { replica.areCommitsStalled }
  func hasSlowedReads(since start: Instant) -> Bool { replica.hasSlowedReads(since: start) }
  var leaderID: UInt64 { replica.node.lead }
  var leaderlessSince: Instant? { replica.leaderlessSince }
  var term: UInt64 { replica.node.term }
  var committedIndex: UInt64 { replica.node.log.committed }
  var appliedIndex: UInt64 { replica.node.log.applied }
  var hasBacklog: Bool { appliedIndex < committedIndex }
  var memberCount: Int { replica.stateMachine.membership.count }

  func header() -> ResponseHeader {
    ResponseHeader(
      clusterID: clusterID.rawValue, memberID: id.rawValue,
      revision: replica.stateMachine.store.currentRevision, raftTerm: term)
  }
}

extension ReplicaDriver: StoreMaintenance {
  var storeSizeBytes: Int64 { store.sizeBytes }
  var storeSizeInUseBytes: Int64 { store.sizeInUseBytes }
  var storeShortage: String? { store.shortage.map { "\($0)" } }
  func frozenView() -> any FrozenView { store.frozenView() }
  func whenDurable(_ work: @escaping () -> Void) { replica.whenDurable(work) }
  func captureState(_ done: @escaping (CapturedState) -> Void) { replica.captureState(done) }

  /// Checked first, because a copy that fails later would take the space that writes need meanwhile.
  var lackOfSpaceForCopy: String? {
    guard let free = freeBytes else { return nil }
    let needed = store.sizeInUseBytes + Limits.Store.diskReserveBytes
    if free >= needed { return nil }
    return "etcdserver: no space to defragment: a copy of the store takes \(needed) bytes, and \(free) are free"
  }
}

extension ReplicaDriver: StorageSpace {
  var directory: String { files.snapshots.directory }
  var freeBytes: Int64? { try? files.disk.freeBytes(at: directory) }
  var unwrittenBytes: Int { store.pendingBytes }
  var isStoreHanging: Bool { replica.impairment == .storeHangs }
  var expectsSuccessor: Bool { replica.expectsSuccessor }
  func setSpace(isLow: Bool, isExhausted: Bool) { replica.setSpace(isLow: isLow, isExhausted: isExhausted) }
}
