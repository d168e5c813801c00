import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdStateMachine
import EtcdTLS
import EtcdTransport

/// Recognizes the certificates of the cluster's members by the hosts of their peer URLs.
///
/// The applied membership can be outdated. Suppose that D was added while this member was down, and now leads: only D would send the entry
/// that adds D. So when a server certificate is not recognized, this member asks the members that it does know for their lists.
package final class MemberHosts: PeerHosts {
  private let transport: PeerTransport
  private let membership: ClusterMembership
  /// `--initial-cluster` stands in for the others' lists while none of them replies. It is the operator's way to name new members.
  private let configured: [MemberRecord]
  /// By informant: the members that it lists, and that this member lacks or has with other URLs.
  private var reported: [MemberID: [MemberRecord]] = [:]
  /// The URL that each member's certificate has last covered. After `member update`, a member keeps running with its old certificate
  /// until it has moved.
  private var provenURLs: [MemberID: EndpointURL] = [:]
  /// The peer URLs of those that have been members since this process started. `--initial-cluster` must not bring a removed one back.
  private var formerURLs: Set<String> = []
  /// Nil while the others are being asked.
  private var nextQuestion: Instant?

  package init(_ network: PeerNetwork) {
    let settings: Settings = network.member.settings
    transport = network.transport
    membership = network.member.stateMachine.membership
    nextQuestion = network.loop.clock
    let initial: [String: [EndpointURL]] =
      (try? InitialCluster(parsing: settings.initialCluster))?.members ?? [:]
    configured = initial.filter { $0.key != settings.name }.map { name, urls in
      MemberRecord(name: name, peerURLs: urls.map(\.text), clusterToken: settings.initialClusterToken)
    }
  }

  package func recognizes(_ certificate: PeerCertificate) -> Bool {
    provenURLs = provenURLs.filter { membership[$0.key] != nil }
    for record in membership.members {
      formerURLs.formUnion(configured.flatMap(\.peerURLs).filter(record.peerURLs.contains))
      if let url = record.peerEndpoints.first(where: certificate.covers) { provenURLs[record.id] = url }
    }
    // Reports are kept current for as long as they differ from the own membership.
    if !reported.isEmpty { askOthers() }
    return provenURLs.values.contains(where: certificate.covers)
      || reported.values.joined().contains {
        isNews($0) && $0.peerEndpoints.contains(where: certificate.covers)
      }
  }

  /// A removed member must learn that it was removed. `PeerPortHandler` refuses its streams, with the status that tells it so.
  package func admitsStranger(_ exchange: Exchange) -> Bool {
    if exchange.path.hasPrefix("/raft/stream/"), let sender = exchange.path.split(separator: "/").last,
      let id = UInt64(sender, radix: 16), membership.isRemoved(MemberID(id))
    {
      return true
    }
    askOthers()
    return false
  }

  private func isNews(_ record: MemberRecord) -> Bool {
    !membership.isRemoved(record.id) && membership[record.id]?.peerURLs.sorted() != record.peerURLs.sorted()
  }

  private func askOthers() {
    guard let due = nextQuestion, transport.dialer.loop.now >= due else { return }
    nextQuestion = nil
    var lists: [MemberID: [MemberRecord]] = [:]
    let page = PeerPage("/members", timeout: Limits.Peer.memberListTimeout)
    transport.fetchFromOthers(page) { [weak self] informant, result in
      guard let self, case .success(let reply) = result, reply.status == 200,
        transport.identity.isOfCluster(reply.headers), let records = MemberRecord.readList(reply.body)
      else { return }
      lists[informant.id] = records
      // At once, because another member may take the whole timeout.
      reported[informant.id] = records
    } done: { [weak self] in
      self?.finishAsking(lists)
    }
  }

  private func finishAsking(_ lists: [MemberID: [MemberRecord]]) {
    nextQuestion = transport.dialer.loop.now + Limits.Peer.memberListInterval
    if lists.isEmpty, membership.count > 1 {
      let names: [String] = membership.members.map(\.name)
      reported[transport.identity.id] = configured.filter {
        !names.contains($0.name) && formerURLs.isDisjoint(with: $0.peerURLs)
      }
    } else {
      reported = lists
    }
    reported = reported.mapValues { $0.filter(isNews) }.filter { !$0.value.isEmpty }
  }
}
