import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdPeers
import EtcdRecovery
import EtcdStartPlan
import EtcdStateMachine
import EtcdWAL
import EtcdWire

/// An opened log, and the member and cluster that it belongs to.
struct OpenedLog {
  var wal: WAL
  var id: MemberID
  var clusterID: ClusterID
  /// The snapshot before its first entry.
  var snapshot: RaftSnapshot?
}

// Carries out `StartPlan.force`.

extension Bootstrap {
  /// Makes a one-member cluster from this member's data: for the flag, only if no other member of the cluster replies.
  /// Returns the bump that the caller must `finish`.
  func force(
    _ log: OpenedLog, _ entries: inout [Entry], _ state: inout HardState, _ backend: any DurableStore,
    _ stateMachine: StateMachine, _ copy: inout CopyRecord
  ) throws -> RevisionBump? {
    if let skipped = pendingBump?.skipped { entries = ForcedCluster.skipping(skipped, in: entries) }
    let membership = try possibleMembership(log, entries, state)
    let others = membership.members.filter { $0.id != log.id }
    if membership.isRemoved(log.id) {
      throw BootstrapError.refused(
        "--force-new-cluster: member \(log.id.hex) was removed from its cluster. "
          + renderer.advice(.forceFromCopy))
    }
    try refuseWhileOthersReply(others, log.clusterID)
    let end: UInt64 = entries.last?.index ?? log.snapshot?.metadata.index ?? 0
    let bump = try beginBump(
      stateMachine, entries, dropsVoters: others.contains { !$0.isLearner },
      skipped: ForcedCluster.abandonedChanges(of: log.id, in: entries, committed: state.commit))
    entries = ForcedCluster.skipping(bump?.skipped ?? [], in: entries)
    let confState = log.snapshot?.metadata.confState ?? ConfState()
    let urls = settings.advertisePeerURLs.map(\.text)
    if backend.consistentIndex > end {
      // The log has lost entries, or is a backup of 3.4, which leaves some out. New entries up to the store's index would be skipped as
      // applied.
      backend.renumber(consistentIndex: end)
      state.commit = max(state.commit, end)
    }
    let forced = ForcedCluster(of: log.id, confState, entries, state, peerURLs: urls)
    self.log(
      .warning,
      "forcing restart of member \(log.id.hex) in cluster \(log.clusterID.hex) at commit index \(forced.state.commit)"
    )
    try log.wal.add(forced.appended, state: forced.state)
    _ = try log.wal.flush(mustSync: true)
    entries = forced.entries
    state = forced.state
    copy.force(replacesParent: recovery != nil)
    try recordFiles.write(copy)
    try repairFiles.write(cluster: nil)
    try repairFiles.write(damage: nil)
    if settings.forceNewCluster { try forceMarker.set() }
    return bump
  }

  /// A start without the flag shows that the flag was taken out of the settings, so its next use is deliberate. Call it with the
  /// directory locked: a second process that is refused must not re-arm the flag for the member that runs.
  func clearForceMarker() throws(DiskError) {
    if !settings.forceNewCluster { try forceMarker.clear() }
  }

  func possibleMembership(_ log: OpenedLog, _ entries: [Entry], _ state: HardState) throws -> ClusterMembership
  {
    try ForcedCluster.possibleMembership(of: log.clusterID, log.snapshot, entries, committed: state.commit)
  }

  var recovery: OrderedRecovery? { if case .recovery(let order) = facts.force { order } else { nil } }
  var forceMarker: ForceMarker { ForceMarker(disk, directory) }

  func warnOfIgnoredFlag(_ others: [MemberRecord]) {
    let advice =
      others.isEmpty
      ? renderer.advice(.dropForceFlag)
      : renderer.advice(.dropForceFlag, .when(.othersAreLost, .rearmForceFlag(marker: forceMarker.path)))
    log(
      .warning,
      "--force-new-cluster is ignored: the previous start of this data directory had it too. \(advice)")
  }

  /// Refuses while another member of this cluster replies. A backup has a cluster id of its own, so the cluster that it was
  /// made from may keep running.
  func refuseWhileOthersReply(_ others: [MemberRecord], _ clusterID: ClusterID) throws {
    guard facts.force == .flag else { return }
    for other in locate(others) where !other.peerURLs.isEmpty {
      let urls = other.peerEndpoints
      guard let found = remoteCluster.withoutProof.members(from: urls, timeout: settings.peerDialTimeout),
        found.clusterID == clusterID
      else { continue }
      throw BootstrapError.refused(
        "--force-new-cluster is refused: member \(other.id.hex) of this cluster answers at "
          + "\(other.peerURLs.joined(separator: ",")). A new cluster would lose what the others hold. "
          + renderer.advice(.dropForceFlag, .when(.keeping([settings.name]), .forceNewCluster(settings.name))))
    }
  }
}
