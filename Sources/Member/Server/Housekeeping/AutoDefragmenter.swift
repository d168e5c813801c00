import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdStateMachine
import EtcdWire

/// Defragments the store when that frees `--auto-defrag-threshold-megabytes`, on one member at a time.
///
/// A member first declares itself busy, then asks all other data members, and starts only if each of them replies that it is not busy. Of
/// two members that ask at the same time, at least one therefore sees the other. A member that does not reply may be defragmenting too, so
/// nothing starts while one is unreachable. Nothing is stored, so a crash leaves no claim behind.
///
/// The copy can saturate the member's disk, so it also waits until the cluster could do without this member.
final class AutoDefragmenter {
  private let member: MemberContext
  private unowned let storage: any StoreMaintenance
  private let defragmenter: Defragmenter
  /// 0 if the flag is not set.
  private let thresholdBytes: Int64
  private var isClaiming: Bool = false
  private var earliest: Instant
  /// The last reason to wait, so that it is logged once.
  private var obstacle: String?

  init(_ member: MemberContext, storage: any StoreMaintenance, _ defragmenter: Defragmenter) {
    self.member = member
    self.storage = storage
    self.defragmenter = defragmenter
    thresholdBytes = min(Int64(clamping: member.settings.autoDefragmentMegabytes), .max >> 20) << 20
    earliest = member.loop.now
  }

  var isBusy: Bool { isClaiming || defragmenter.isRunning }

  private var freeBytes: Int64 { storage.storeSizeBytes - storage.storeSizeInUseBytes }

  /// Call it about once a second while the member serves.
  func step(_ observer: any ClusterObserver, now: Instant) {
    guard thresholdBytes > 0, now >= earliest, !isBusy,
      freeBytes >= thresholdBytes,
      !member.stateMachine.store.isCompacting
    else { return }
    if let reason: String = ownObstacle { return wait(because: reason) }
    isClaiming = true
    observer.examine { [weak self] in self?.decide($0) }
  }

  private func decide(_ cluster: ClusterFacts) {
    let others = cluster.members.filter { $0.id != member.status.id && !$0.isWitness }
    if let other = others.first(where: { $0.facts == nil || $0.facts?.isDefragmenting == true }) {
      return wait(because: "member \(other.title) \(other.facts == nil ? "does not reply" : "goes first")")
    }
    var hazard = cluster.view.safety(after: [.stop(member.status.id)]).hazard
    // A cluster of one or two voters always depends on each of them, so it only has to be healthy.
    if case .tooSmall = hazard { hazard = cluster.view.safety().hazard }
    if let hazard { return wait(because: "the cluster depends on this member (\(hazard.text))") }
    begin()
  }

  private var ownObstacle: String? {
    if member.status.leaderID == 0 { return "there is no leader" }
    if member.metrics.scrub.isStoreDamaged || member.stateMachine.alarms.isActive(.corrupt) {
      return "the store may be damaged"
    }
    return storage.lackOfSpaceForCopy == nil ? nil : "the disk has no space for a copy of the store"
  }

  /// Members retry after different times, so that two which have asked at once do not do so again.
  private func wait(because reason: String) {
    isClaiming = false
    let rank: Int = member.stateMachine.membership.members.count { $0.id.rawValue < member.status.id.rawValue }
    earliest = member.loop.now + Limits.Store.autoDefragmentRetryInterval + TimeSpan.seconds(Int64(2 * rank))
    guard exchange(&obstacle, with: reason) != reason else { return }
    member.log(.info, "automatic defragmentation would free \(sizeText(freeBytes)), but waits: \(reason)")
  }

  private func begin() {
    obstacle = nil
    member.log(.notice, "starting automatic defragmentation to free \(sizeText(freeBytes))")
    defragmenter.run { [weak self] _ in
      guard let self else { return }
      (isClaiming, earliest) = (false, member.loop.now + Limits.Store.autoDefragmentInterval)
    }
  }
}
