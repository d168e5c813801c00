import EtcdBase
import EtcdDiagnosis
import EtcdTelemetry

extension MetricFamily {
  /// Exported in every phase. Etcd has none of these.
  static let phaseFamilies: [MetricFamily] = [
    .vector(.gauge, "etcd_server_phase", "1 for the current phase of this process, 0 for all other phases.") {
      snapshot, page in
      for phase in MemberStatus.Phase.allCases {
        page.sample("phase=\"\(phase.rawValue)\"", (snapshot.status.phase == phase ? 1 : 0) as UInt64)
      }
    },
    .gauge(
      "etcd_server_transfer_received_bytes",
      "Bytes received so far of a store from another member. 0 if no transfer is running."
    ) {
      $0.status.transfer?.receivedBytes ?? 0
    },
  ]

  static let stallFamily: MetricFamily = .gauge(
    "etcd_server_commits_stalled",
    "1 if entries in this member's log have remained uncommitted for several election timeouts, 0 otherwise.",
    \.areCommitsStalled)

  /// The body of `/metrics` before the process has opened its data.
  static func page(ofProcess status: MemberStatus, reportsNoLeader: Bool) -> Bytes {
    var snapshot = MetricsSnapshot(counters: Metrics())
    snapshot.status = status
    return page(of: snapshot, phaseFamilies + (reportsNoLeader ? [leaderFamily] : []))
  }
}
