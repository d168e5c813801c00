import EtcdBase
import EtcdDiagnosis
import EtcdReplica
import EtcdTelemetry

/// Whether this member, and on a leader each voter, is fit.
package struct FitnessMetrics: Sendable {
  var impairment: Impairment?
  var isFitToServe: Bool = false
  var voters: [(id: MemberID, isFit: Bool)] = []
  var failureTolerance: Int?

  init() {}

  package init(_ replica: Replica, _ view: ClusterView) {
    (impairment, isFitToServe) = (replica.impairment, replica.isFitToServe)
    guard replica.isLeader else { return }
    voters = view.voters.map { ($0.id, $0.standing == .fit) }
    failureTolerance = view.safety().failureTolerance
  }
}

extension MetricFamily {
  /// Etcd has none of these.
  static let fitnessFamilies: [MetricFamily] = [
    .gauge(
      "etcd_server_is_fit_to_serve",
      "1 if this member has a leader, keeps up with it, and its disk completes writes, 0 otherwise.",
      \.fitness.isFitToServe),
    .vector(
      .gauge, "etcd_server_impaired",
      "1 for the reason that makes this member unfit to lead, 0 for all other reasons."
    ) {
      snapshot, page in
      for impairment in Impairment.allCases {
        page.sample(
          "reason=\"\(impairment.rawValue)\"", (snapshot.fitness.impairment == impairment ? 1 : 0) as UInt64)
      }
    },
    .vector(
      .gauge, "etcd_server_voter_is_fit",
      "1 for each voting member that is healthy and caught up, 0 otherwise. Exported only by the leader."
    ) {
      snapshot, page in
      for voter in snapshot.fitness.voters {
        page.sample("member_id=\"\(voter.id.hex)\"", (voter.isFit ? 1 : 0) as UInt64)
      }
    },
    .vector(
      .gauge, "etcd_server_failure_tolerance",
      "Number of additional voting members that can fail without a loss of quorum. Exported only by the leader."
    ) {
      snapshot, page in
      if let tolerance: Int = snapshot.fitness.failureTolerance { page.sample(UInt64(tolerance)) }
    },
  ]
}
