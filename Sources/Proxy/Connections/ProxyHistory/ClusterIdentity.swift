import EtcdBase

/// What an endpoint reports about the data that it serves. Go etcd reports only the cluster ID.
package struct ClusterIdentity: Hashable, Sendable {
  package var cluster: UInt64?
  package var history: History?

  package init(cluster: UInt64? = nil, history: History? = nil) {
    self.cluster = cluster == 0 ? nil : cluster
    self.history = history
  }

  /// From a reply to `GET /history`, or from the proxy's own file.
  package init(json: JSONValue) {
    self.init(
      cluster: json["cluster"]?.string.flatMap { UInt64($0, radix: 16) },
      history: json["history"].flatMap { History(json: $0) })
  }

  package var json: JSONValue {
    JSONValue(["cluster": cluster.map { .string(String($0, radix: 16)) }, "history": history?.json])
  }

  package var isKnown: Bool { cluster != nil || history != nil }

  /// The two certainly serve different data. The opposite does not follow, because an unknown part conflicts with nothing: a Go member
  /// may belong to any history with its cluster ID.
  package func conflicts(with other: ClusterIdentity) -> Bool {
    if let cluster, let theirs = other.cluster, cluster != theirs { return true }
    guard let history, let theirs = other.history else { return false }
    return !history.isSameTimeline(as: theirs)
  }

  /// This timeline records that `etcdctl cluster restore` or `recover` has put it in the place of `other`.
  package func replaces(_ other: ClusterIdentity) -> Bool {
    other.history.flatMap { history?.lastRevision(replacedIn: $0.timeline) } != nil
  }

  /// This timeline is later than `other`. The offline tools record only the parent, so the clocks decide between two of their restores from
  /// the same snapshot.
  package func succeeds(_ other: ClusterIdentity) -> Bool {
    if replaces(other) || other.replaces(self) { return replaces(other) }
    guard let history, let theirs = other.history, history.system == theirs.system else { return false }
    if history.branchPoint(from: theirs.timeline) != nil { return true }
    return theirs.branchPoint(from: history.timeline) == nil && history.beganSeconds > theirs.beganSeconds
  }

  /// For log lines and errors.
  package var name: String {
    "cluster \(cluster.map { String($0, radix: 16) } ?? "unknown")"
      + (history.map { " (history \($0.name))" } ?? "")
  }
}
