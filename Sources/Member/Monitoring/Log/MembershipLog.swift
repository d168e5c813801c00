import EtcdBase
import EtcdStateMachine
import EtcdWire

// Logs changes of members and of the cluster version. Programs that start members wait for these lines, so the texts are
// etcd's.
// As etcd 3.4: etcdserver/api/membership/cluster.go and etcdserver/api/capability.go.

/// Remembers the version that was logged last, so that each change is logged once.
struct MembershipLog {
  private let log: Log
  private let capabilities: Log
  private let member: LogField
  private let cluster: ClusterID
  private var version: SemanticVersion?
  private var target: SemanticVersion?

  init(_ log: Log, member: MemberID, cluster: ClusterID) {
    self.log = log.named("etcdserver/membership")
    capabilities = log.named("etcdserver/api")
    self.member = LogField("local-member-id", member.hex)
    self.cluster = cluster
  }

  private var clusterField: LogField { LogField("cluster-id", cluster.hex) }

  /// Logs the members and the version in a snapshot: at a start, or after a leader's snapshot is installed.
  mutating func recovered(_ membership: ClusterMembership) {
    if let found = membership.version, found != version { enabled(found) }
    for record in membership.members {
      added(
        record,
        "added member \(record.id.hex) \(Self.list(record.peerURLs)) to cluster \(cluster.hex) from store",
        zap: ZapLine(
          .info, "recovered/added member from store", clusterField, member,
          LogField("recovered-remote-peer-id", record.id.hex),
          LogField("recovered-remote-peer-urls", .texts(record.peerURLs))))
    }
    guard let found = membership.version else { return }
    version = found
    log(
      .info, "set the cluster version to \(found.short) from store",
      zap: ZapLine(.info, "set cluster version from store", LogField("cluster-version", found.short)))
    targetIs(membership.downgradeTarget)
  }

  /// Call whenever an entry may have changed the version, or the one that the cluster is taken down to.
  mutating func follow(_ membership: ClusterMembership) {
    versionIs(membership.version)
    targetIs(membership.downgradeTarget)
  }

  private mutating func targetIs(_ new: SemanticVersion?) {
    guard new != target else { return }
    target = new
    guard let new else { return }
    log(
      .info, "The server is ready to downgrade", LogField("target-version", new.text),
      LogField("server-version", etcdVersion))
  }

  mutating func versionIs(_ new: SemanticVersion?) {
    guard let new, new != version else { return }
    if let old = version {
      log(
        .notice, "updated the cluster version from \(old.short) to \(new.short)",
        zap: ZapLine(
          .info, "updated cluster version", clusterField, member, LogField("from", old.short),
          LogField("to", new.short)))
    } else {
      log(
        .notice, "set the initial cluster version to \(new.short)",
        zap: ZapLine(
          .info, "set initial cluster version", clusterField, member, LogField("cluster-version", new.short)))
    }
    let isLater = version.map { $0 < new } ?? true
    version = new
    if isLater { enabled(new) }
  }

  private func enabled(_ version: SemanticVersion) {
    capabilities(
      .info, "enabled capabilities for version \(version.short)",
      zap: ZapLine(.info, "enabled capabilities for version", LogField("cluster-version", version.short)))
  }

  /// Logs an applied change of members. `record` is the member's current record; nil if it was removed.
  func changed(_ change: ConfChange, _ record: MemberRecord?) {
    let id = MemberID(change.nodeID).hex
    let urls = record?.peerURLs ?? []
    switch change.type {
    case .addNode where isPromotion(change):
      log(
        .notice, "promote member \(id) in cluster \(cluster.hex)",
        zap: ZapLine(.info, "promote member", clusterField, member, LogField("promoted-member-id", id)))
    case .addNode, .addLearnerNode:
      added(
        record, "added member \(id) \(Self.list(urls)) to cluster \(cluster.hex)",
        zap: ZapLine(
          .info, "added member", clusterField, member, LogField("added-peer-id", id),
          LogField("added-peer-peer-urls", .texts(urls))))
    case .updateNode:
      log(
        .notice, "updated member \(id) \(Self.list(urls)) in cluster \(cluster.hex)",
        zap: ZapLine(
          .info, "updated member", clusterField, member, LogField("updated-remote-peer-id", id),
          LogField("updated-remote-peer-urls", .texts(urls))))
    case .removeNode:
      log(
        .info, "removed member \(id) from cluster \(cluster.hex)",
        zap: ZapLine(.info, "removed member", clusterField, member, LogField("removed-remote-peer-id", id)))
    case .unrecognized: break
    }
  }

  /// Names a witness at the end of the line, so that programs still find etcd's text.
  private func added(_ record: MemberRecord?, _ text: String, zap: ZapLine) {
    guard record?.isWitness == true else { return log(.info, text, zap: zap) }
    var zap: ZapLine = zap
    zap.fields.append(LogField("role", "witness"))
    log(.info, text + " as a witness", zap: zap)
  }

  private func isPromotion(_ change: ConfChange) -> Bool {
    (try? ClusterMembership.context(change))?.isPromotion ?? false
  }

  /// As Go prints a list of words.
  private static func list(_ words: [String]) -> String { "[\(words.joined(separator: " "))]" }
}

extension SemanticVersion {
  /// Without the patch: `3.4`.
  package var short: String { "\(major).\(minor)" }
}
