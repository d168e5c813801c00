import Base
import Raft
import Replica
import StateMachine
import Wire

/// Logs that the cluster has no quorum, and who is missing.
package final class QuorumWatch {
  private let network: PeerNetwork
  private var outage: QuorumOutage

  package init(_ network: PeerNetwork) {
    self.network = network
    outage = QuorumOutage(electionTimeout: network.replica.options.electionTimeout)
  }

  private var replica: Replica { network.replica }

  /// Call about once a second.
  package func step(now: Instant) {
    let notice = outage.step(hasLeader: replica.node.lead != 0, now: now) {
      replica.confState.voters.map { voter(MemberID($0)) }.sorted { $0.name < $1.name }
    }
    if let notice { network.log(notice.level, notice.text) }
  }

  private func voter(_ id: MemberID) -> QuorumOutage.Voter {
    let name = replica.stateMachine.membership[id]?.shownName ?? id.hex
    return .init(name: name, link: id == replica.id ? .connected : network.transport.link(to: id))
  }
}
