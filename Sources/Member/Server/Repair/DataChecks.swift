import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdInterfaces
import EtcdJoinHost
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// The checks of a member's data, and the repair that they lead to.
final class DataChecks {
  let history: HistoryUpkeep
  let repair: SelfRepair
  let digest: DigestCheck
  let corruption: CorruptionCheck
  let disk: DiskCheck

  init(
    _ member: MemberContext, _ stage: Stage, _ driver: ReplicaDriver, _ hashes: HashQueue,
    _ transport: PeerTransport,
    _ journal: Journal, peerPort: PeerPortUpkeep?, replayedThrough: UInt64
  ) {
    history = HistoryUpkeep(member, driver.replica, transport.histories, journal, peerPort: peerPort)
    repair = SelfRepair(member, stage, driver.files.disk)
    disk = DiskCheck(member, driver, repair)
    digest = DigestCheck(
      member, hashes.ofCompactions, transport, repair, disk, replayedThrough: replayedThrough)
    corruption = CorruptionCheck(member, hashes, transport, repair)
  }

  /// Of the peer port.
  var pages: [String: Route] { ["/members/digest": digest.page, "/members/compare": corruption.page] }

  func applied(compaction: AppliedEntry) {
    digest.digests.applied(compaction.entry, compaction.applied.result)
    disk.isDue = true
  }

  /// As soon as a repair is possible, the store must stop skipping damaged rows. Otherwise peers would get a digest without them.
  func noteMembers(now: Instant) {
    repair.noteMembers(now: now)
    disk.watchStore()
  }

  /// Call it about once a second.
  ///
  /// - Parameter isServing: the log of earlier runs is applied.
  func step(now: Instant, isServing: Bool) {
    history.retryFailedSave()
    digest.step()
    corruption.step(now: now)
    disk.step(now: now, isServing: isServing)
  }
}
