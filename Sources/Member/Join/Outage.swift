import EtcdBase
import EtcdDiagnosis

/// Recognizes a lost quorum. Only an operator may repair it, because the missing members may have writes that the others lack.
package struct Outage {
  private var since: Instant?

  package init() {}

  /// - Parameter withData: the processes with data that reply, including this one if it has any.
  package mutating func step(_ withData: [Presence], now: Instant) -> Finding? {
    let running = withData.filter { $0.stage == .member }
    since = running.contains(where: \.hasLeader) ? nil : since ?? now
    guard let since, now - since >= Limits.Join.restartTime,
      let newest = running.max(by: {
        ($0.lastTerm, $0.lastIndex, $0.name) < ($1.lastTerm, $1.lastIndex, $1.name)
      })
    else { return nil }
    let voters = newest.seats.filter { !$0.isLearner }
    let missing = voters.filter { seat in !running.contains { $0.id == seat.id } }
    guard !missing.isEmpty, voters.count - missing.count <= voters.count / 2 else { return nil }
    return Finding(
      .problem, .join,
      "the cluster has lost its quorum, which is never repaired automatically. The data of "
        + "\(ClusterFacts.list(missing.map(\.title).sorted())) is missing or unreachable",
      remedy: Finding.Step("start those members with their volumes"),
      Finding.Step(
        "if the volumes are lost for good, accept that the latest writes may be lost too, stop the other members that have data, and start "
          + "\(newest.name) once as `etcd --force-new-cluster` with its usual flags"))
  }
}
