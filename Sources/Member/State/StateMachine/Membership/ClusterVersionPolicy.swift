/// Decides which version a cluster agrees on next. The leader asks it with the versions of all members.
/// As etcd 3.5: etcdserver/server.go, monitorVersions; with a target as etcd 3.7: etcdserver/version/monitor.go.
///
/// A Go member takes no part in a cluster above its own version. Members of ours work at any version, so by themselves they raise it no
/// further than `preferred`, and the way back stays open.
package struct ClusterVersionPolicy {
  private let go: [SemanticVersion]
  /// Of all members; nil if one of them did not tell its version.
  private let lowest: SemanticVersion?
  /// `--preferred-cluster-version`.
  private let preferred: SemanticVersion
  /// See `ClusterMembership.downgradeTarget`.
  private let target: SemanticVersion?

  /// The cluster version of etcd before its members have told theirs, and the oldest that members take part in.
  package static let oldest = SemanticVersion(major: 3, minor: 0)
  /// The latest that members take part in: they read all that a cluster of 3.7 writes into its log.
  package static let latest: SemanticVersion = .v37
  /// The earliest that a cluster can be held at.
  package static let earliestHeld = SemanticVersion.v34

  /// - Parameter isComplete: every member has told its version.
  package init(
    ours: [SemanticVersion], go: [SemanticVersion], isComplete: Bool, preferred: SemanticVersion,
    target: SemanticVersion?
  ) {
    self.go = go.map(\.clusterVersion)
    lowest = isComplete ? (ours + go).min()?.clusterVersion : nil
    self.preferred = preferred
    self.target = target
  }

  /// The version to propose; nil to leave it as it is.
  package func next(after current: SemanticVersion?) -> SemanticVersion? {
    guard let lowest else { return current == nil ? Self.oldest : nil }
    let wanted: SemanticVersion = go.isEmpty ? min(lowest, preferred) : lowest
    guard let current else { return wanted }
    if target == current { return nil }
    // Go members of 3.5 end when they are taken below their own version before a member of the target is there.
    if let target, target >= .v35, target <= lowest { return target }
    if current < wanted { return wanted }
    // A member of 3.4, started with --next-cluster-version-compatible, takes the cluster down.
    return lowest < .v35 && lowest.isJustBefore(current) ? lowest : nil
  }

  /// True when the cluster is at its target, and no Go member of a later version is left. While only ours are there, a downgrade that
  /// keeps the cluster at 3.6 can still be cancelled, as among members of 3.7.
  package func hasReachedTarget(current: SemanticVersion?) -> Bool {
    // A cluster is held at 3.4 until an operator cancels that.
    guard let target, target == current, target >= .v35, lowest != nil else { return false }
    // A member that prefers a later version counts as one of that release: it would raise the version when the Go members have left.
    guard preferred <= target else { return false }
    return go.isEmpty ? target == .v35 : go.allSatisfy { $0 <= target }
  }
}

extension SemanticVersion {
  /// The cluster version whose members read no entry that came with 3.5.
  package static let v34 = SemanticVersion(major: 3, minor: 4)
  package static let v35: SemanticVersion = SemanticVersion(major: 3, minor: 5)
  /// The first whose members read no v2 keys.
  package static let v36: SemanticVersion = SemanticVersion(major: 3, minor: 6)
  package static let v37: SemanticVersion = SemanticVersion(major: 3, minor: 7)

  /// Whether a cluster may go down from the other version to this one, which is a step of one minor version.
  package func isJustBefore(_ other: SemanticVersion) -> Bool {
    major == other.major && minor == other.minor - 1
  }
}
