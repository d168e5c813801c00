import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import EtcdTransport
import EtcdV3Support
import EtcdWire

// Finding the witness, which may have no client URLs.
extension ClusterVisit {
  /// What can be learned about a member without client URLs, from the members at `endpoints` or from itself.
  func visit(_ record: ClusterMember, through endpoints: [String]) throws(Failure) -> ClusterFacts.Member {
    var member: ClusterFacts.Member = row(of: record)
    if let row: ClusterFacts.Member = try survey(at: endpoints).answers.first?.members.first(where: {
      $0.id == member.id
    }) {
      (member.facts, member.isWitness) = (row.facts, member.isWitness || row.isWitness)
      return member
    }
    try askPeerPort(of: &member)
    return member
  }

  /// The only way to a witness if the other members are Go's or tell this user nothing, and likewise from a witness to them.
  func askPeerPort(of member: inout ClusterFacts.Member) throws(Failure) {
    for url in member.peerURLs where member.facts == nil && !hasSurvey {
      let page: FetchedPage? =
        TLSRequest.isPlain(url)
        ? try invocation.fetch("/diagnosis", from: [url], timeout: Limits.Etcdctl.doctorTime, isPeerPort: true)
          .first
        : try fetch("/diagnosis", [url])[url]
      switch page?.json.read({ MemberFacts(json: $0) }) {
      case .answered(let facts) where facts.status.isOutsideCluster: member.process = facts.status
      case .answered(let facts) where facts.id == member.id: (member.facts, member.error) = (facts, "")
      // It runs, and wants the certificate of a peer.
      case .noAnswer(let reason)
      where member.clientURLs.isEmpty && LinkObstacle(reason: reason) == .certificate:
        (member.facts, member.error) = (MemberFacts(), "")
      case .refused(status: PeerGate.closedStatus, _) where member.clientURLs.isEmpty:
        (member.facts, member.error) = (MemberFacts(), "")
      case .noAnswer(let reason) where member.isWitness: member.error = reason
      default: break
      }
    }
    if member.facts?.isWitness == true { member.isWitness = true }
  }
}
