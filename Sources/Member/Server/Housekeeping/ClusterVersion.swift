import EtcdBase
import EtcdConfig
import EtcdInterfaces
import EtcdMonitoring
import EtcdPeers
import EtcdStateMachine
import EtcdWire

/// As leader, proposes the cluster version that `ClusterVersionPolicy` chooses, and ends a downgrade that has reached its target.
/// As etcd 3.5: etcdserver/server.go, monitorVersions and monitorDowngrade.
final class ClusterVersion {
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let membership: ClusterMembership
  private let fetchVersions: (_ done: @escaping ([MemberID: PeerVersion]) -> Void) -> Void
  /// `--initial-cluster-version`.
  private let initial: SemanticVersion?
  private let preferred: SemanticVersion
  /// Between two rounds while the cluster is taken down to another version.
  private let downgradeInterval: TimeSpan
  private let log: Log
  private var isAsking = false
  private var nextRound = Instant(nanoseconds: 0)
  private var isProposing = false

  init(_ member: MemberContext, fetchVersions: @escaping (@escaping ([MemberID: PeerVersion]) -> Void) -> Void)
  {
    proposer = member.proposer
    status = member.status
    membership = member.stateMachine.membership
    self.fetchVersions = fetchVersions
    initial = SemanticVersion(member.settings.initialClusterVersion + ".0")
    preferred = SemanticVersion(member.settings.preferredClusterVersion + ".0") ?? .v35
    downgradeInterval = member.settings.downgradeCheckTime
    log = member.log
  }

  /// A cluster of one member gets its version at once.
  /// As etcd 3.4: etcdserver/server.go, updateClusterVersion.
  func setWhenAlone() {
    guard status.isLeader, !isProposing, membership.version == nil, membership.count == 1 else { return }
    propose(initial ?? preferred, isHeld: initial != nil)
  }

  /// Call about once a second.
  func step(now: Instant) {
    guard status.isLeader, now >= nextRound, !isAsking, !isProposing else { return }
    nextRound =
      now + (membership.downgradeTarget == nil ? Limits.Replica.versionInterval : downgradeInterval)
    isAsking = true
    fetchVersions { [unowned self] found in
      isAsking = false
      if status.isLeader, !isProposing { decide(Array(found.values)) }
    }
  }

  /// Call when this leader's first entry is applied.
  func checkAtOnce(now: Instant) {
    nextRound = now
    // A member that is alone sets the first version behind its attributes.
    if membership.count > 1 { step(now: now) }
  }

  private func decide(_ others: [PeerVersion]) {
    if let initial, membership.version == nil { return propose(initial, isHeld: true) }
    let policy: ClusterVersionPolicy = ClusterVersionPolicy(
      ours: others.filter(\.isOurs).map(\.server) + [PeerIdentity.version],
      go: others.filter { !$0.isOurs }.map(\.server), isComplete: others.count + 1 == membership.count,
      preferred: preferred, target: membership.downgradeTarget)
    if let next = policy.next(after: membership.version) { return propose(next) }
    if policy.hasReachedTarget(current: membership.version) { endDowngrade() }
  }

  private func endDowngrade() {
    let version = membership.version?.text ?? ""
    log(.info, "the cluster has been downgraded", LogField("cluster-version", version))
    isProposing = true
    proposer.proposeOwn(.downgradeInfoSet(DowngradeInfoSetRequest())) { [unowned self] _ in isProposing = false
    }
  }

  /// Logs a version before it is proposed. `MembershipLog` logs it when it is applied.
  private func announce(_ version: SemanticVersion) {
    let new = version.short
    guard let old = membership.version?.short else {
      return log(
        .info, "setting up the initial cluster version to \(new)",
        zap: ZapLine(
          .info, "setting up initial cluster version using v2 API", LogField("cluster-version", new)))
    }
    log(
      .info, "updating the cluster version from \(old) to \(new)",
      zap: ZapLine(
        .info, "updating cluster version using v2 API", LogField("from", old), LogField("to", new)))
  }

  private func propose(_ version: SemanticVersion, isHeld: Bool = false) {
    isProposing = true
    announce(version)
    let request = V2Request.clusterVersion(version, isHeld: isHeld)
    // Only the v2 request can hold the cluster at a version.
    let body: InternalRaftRequest.Body? =
      isHeld ? nil : .clusterVersionSet(ClusterVersionSetRequest(ver: version.text))
    proposer.propose(body, or: request) { [unowned self] failure in
      isProposing = false
      if let failure { return log(.warning, "failed to update cluster version", LogField("error", failure)) }
      log(.info, "cluster version is updated", LogField("cluster-version", version.short))
    }
  }
}
