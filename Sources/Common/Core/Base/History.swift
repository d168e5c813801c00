/// Identifies one line of a cluster's data, as the system identifier and the timeline do in PostgreSQL.
///
/// The cluster ID cannot do that: it is a hash of the flags, so a cluster that was bootstrapped again or restored has the same one.
/// Two copies belong together only if their timelines are equal. A missing `History` means "unknown", which is never a match.
package struct History: Hashable, Sendable {
  /// How a timeline began.
  package enum Origin: String, Sendable {
    /// The cluster was bootstrapped from empty data directories.
    case bootstrapped
    /// The cluster was already running under Go etcd or an earlier release when it got its identity.
    case upgraded
    case restored
    /// By `--force-new-cluster`.
    case forced
  }

  /// A timeline that this one descends from.
  package struct Ancestor: Hashable, Sendable {
    /// Nil if the data came from a cluster without an identity.
    package var timeline: RandomID?
    /// The branch point: the last revision that was taken over from that timeline.
    package var revision: Int64

    package init(timeline: RandomID?, revision: Int64) {
      self.timeline = timeline
      self.revision = revision
    }
  }

  /// Drawn once for a new cluster. Restores and forced starts keep it.
  package var system: RandomID
  /// Drawn for a new cluster, and again for each restore and each forced new cluster.
  package var timeline: RandomID
  package var origin: Origin
  /// The parent first. Bounded by `Limits.History.ancestors`.
  package var ancestors: [Ancestor]
  /// The timelines that `etcdctl cluster restore` or `recover` has replaced with this one, or with one that it replaced in turn. Each has
  /// the last revision that the operator has seen there, or 0. Bounded by `Limits.History.ancestors`.
  package var replaced: [Ancestor] = []
  /// The store's revision when the timeline began. After `--bump-revision` it is higher than the branch point.
  package var firstRevision: Int64
  /// When the timeline began, in seconds since 1970, by the clock of one member.
  package var beganSeconds: Int64

  package init(
    system: RandomID, timeline: RandomID, origin: Origin, ancestors: [Ancestor] = [], firstRevision: Int64 = 1,
    beganSeconds: Int64 = 0
  ) {
    self.system = system
    self.timeline = timeline
    self.origin = origin
    self.ancestors = ancestors
    self.firstRevision = firstRevision
    self.beganSeconds = beganSeconds
  }

  /// The HTTP endpoint at which a member reports its history, on the client port and on the peer port.
  package static let path: String = "/history"
  /// The header with which a proxy marks its own requests for that endpoint.
  package static let checkField: String = "etcd-proxy-check"
  /// Headers of the response to a health check with that mark: the member leads, and it took so many microseconds to respond.
  package static let leaderField: String = "etcd-leader"
  package static let durationField: String = "etcd-check-microseconds"

  /// As log lines, error messages and tools show it.
  package var name: String { "\(system.hex)/\(timeline.hex)" }

  package func isSameTimeline(as other: History) -> Bool {
    system == other.system && timeline == other.timeline
  }

  /// The last revision that an operator has knowingly given up in `other`; nil unless this timeline has replaced it.
  package func lastRevision(replacedIn other: RandomID) -> Int64? {
    replaced.first { $0.timeline == other }?.revision
  }

  /// The last revision that this timeline shares with `other`, if it descends from it.
  package func branchPoint(from other: RandomID) -> Int64? {
    ancestors.firstIndex { $0.timeline == other }.flatMap { ancestors[...$0].map(\.revision).min() }
  }
}

/// The start of a timeline that has no identity yet. A restore or a forced start records it, and the members then draw the identity
/// through the Raft log. That is how members that were restored separately come to agree.
package struct Branch: Hashable, Sendable {
  package var origin: History.Origin
  /// Nil if the data came from a cluster without an identity.
  package var parent: History?
  /// The last revision that was taken over from the parent.
  package var revision: Int64
  /// The store's revision at the start of the new timeline.
  package var firstRevision: Int64
  /// See `History.replaced`.
  package var replaced: [History.Ancestor] = []

  package init(origin: History.Origin, parent: History?, revision: Int64, firstRevision: Int64) {
    self.origin = origin
    self.parent = parent
    self.revision = revision
    self.firstRevision = firstRevision
  }
}

/// A random number that identifies a cluster, a timeline or a data directory.
package struct RandomID: Hashable, Comparable, Sendable {
  package var rawValue: UInt64

  package init(_ rawValue: UInt64) { self.rawValue = rawValue }

  /// Nil unless the text has exactly the form of `hex`.
  package init?(hex: some StringProtocol) {
    guard let value = UInt64(hex, radix: 16), RandomID(value).hex == hex else { return nil }
    rawValue = value
  }

  /// Sixteen lower-case digits.
  package var hex: String { hex16(rawValue) }

  package static func < (a: RandomID, b: RandomID) -> Bool { a.rawValue < b.rawValue }
}
