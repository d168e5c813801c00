/// Decides which version a cluster agrees on next. The leader asks it with the versions of all members.
/// As etcd 3.5: etcdserver/server.go, monitorVersions; with a target as etcd 3.6: etcdserver/version/monitor.go.
package struct ClusterVersionPolicy {
  /// The version of this member's release.
  package var own: SemanticVersion
  /// The lowest version among the members; nil if one of them did not tell its own.
  package var lowest: SemanticVersion?
  /// See `ClusterMembership.downgradeTarget`.
  package var target: SemanticVersion?

  /// The cluster version of etcd before its members have told theirs, and the oldest that members take part in.
  package static let oldest = SemanticVersion(major: 3, minor: 0)
  /// The latest that members take part in: they read all that a cluster of 3.6 writes into its log.
  package static let latest = SemanticVersion(major: 3, minor: 6)
  /// The earliest that a cluster can be held at.
  package static let earliestHeld = SemanticVersion.v34

  package init(own: SemanticVersion, lowest: SemanticVersion?, target: SemanticVersion? = nil) {
    self.own = own.clusterVersion
    self.lowest = lowest?.clusterVersion
    self.target = target
  }

  /// The version to propose; nil to leave it as it is.
  package func next(after current: SemanticVersion?) -> SemanticVersion? {
    guard let current else { return lowest ?? Self.oldest }
    guard let lowest else { return nil }
    if target == current { return nil }
    // Go members of 3.5 end when they are taken below their own version before a member of the target is there.
    if let target, target >= own, target <= lowest, target.isJustBefore(current) { return target }
    if current < lowest { return lowest }
    // A member of the release before, started with --next-cluster-version-compatible, takes the cluster down.
    return lowest < own && lowest.isJustBefore(current) ? lowest : nil
  }

  /// True when every member is of the version that the cluster was taken down to, or calls itself by an earlier one, as ours do.
  package func hasReachedTarget(_ versions: some Sequence<SemanticVersion>, current: SemanticVersion?) -> Bool {
    guard let target, target == current else { return false }
    return versions.allSatisfy { $0.clusterVersion <= target }
  }
}

extension SemanticVersion {
  /// The cluster version whose members read no entry that came with 3.5.
  package static let v34 = SemanticVersion(major: 3, minor: 4)
  /// The first whose members read no v2 keys.
  package static let v36: SemanticVersion = SemanticVersion(major: 3, minor: 6)

  /// Whether a cluster may go down from the other version to this one, which is a step of one minor version.
  package func isJustBefore(_ other: SemanticVersion) -> Bool {
    major == other.major && minor == other.minor - 1
  }
}
