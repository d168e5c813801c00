import EtcdBase
import EtcdDiagnosis
import EtcdReplica
import EtcdStateMachine

extension PeerTransport {
  /// For this member's status.
  package var openLinks: [PeerLink] { peers.values.compactMap(\.openLink).sorted { $0.id < $1.id } }

  package func lastStatus(of id: MemberID) -> MemberStatus? { peers[id]?.probe.status }

  /// The cluster as this member's status and the last probes show it.
  package func view(own: MemberStatus) -> ClusterView {
    ClusterView(
      input.replica.releases.members.map { record in
        var report = MemberReport(
          record.id, name: record.name, isLearner: record.isLearner, isWitness: record.isWitness)
        if record.id == own.id { report.status = own } else { peers[record.id]?.probe.complete(&report) }
        return report
      })
  }

  /// Only the leader acts on the statuses of its peers, so only the leader needs them promptly.
  func expectNewStatuses() {
    if input.replica.isLeader { for peer in peers.values { peer.probe.hurry() } }
  }
}
