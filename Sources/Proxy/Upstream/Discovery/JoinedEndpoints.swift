import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdProxyHistory
import EtcdTLS
import EtcdTransport

/// Follows the client URLs of the voters, for `--join` of the gateway and the gRPC proxy.
///
/// It asks the peers that the name lists and those of the last member list, so it keeps up when all addresses change at once.
/// `JoinScope` decides which of their replies count.
package final class JoinedEndpoints {
  /// Called with the client URLs when they change. There are none if the name has dropped all members.
  package var onChange: ([EndpointURL]) -> Void = { _ in }
  /// Called after each lookup with the clusters that the name leads to, for `HistoryChoice.vouchedFor`.
  package var onVouch: (Set<ClusterIdentity>?) -> Void = { _ in }
  private let loop: EventLoop
  private let dialer: PeerCall.Dialer
  private let tls: UpstreamTLS
  private let log: Log
  private var discovery: PeerDiscovery?
  private var named: [EndpointURL] = []
  private var scope: JoinScope
  private var known: [EndpointURL] = []
  private var followed: Set<ClusterIdentity> = []
  /// From the last survey.
  private var identities: [EndpointURL: ClusterIdentity] = [:]
  private var endpoints: [EndpointURL] = []
  private var survey: PeerSurvey?
  private var timer: Timer?
  private var lastFailure: String = ""

  /// Nil without `--join`.
  package init?(_ settings: ProxyJoinSettings, _ loop: EventLoop, log: Log) throws {
    guard let target = settings.target else { return nil }
    self.loop = loop
    self.log = log
    scope = JoinScope(isDNSName: target.dnsName != nil)
    tls = Self.tls(settings, log: log)
    dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: try tls.context(.peers), dialTimeout: Limits.Join.replyTimeout)
    timer = Timer(loop) { [unowned self] in ask() }
    discovery = PeerDiscovery(loop, joining: target, log: log) { [unowned self] in
      if exchange(&named, with: $0).isEmpty { ask() }
    }
    // The lookup is later than the survey, so an address that changed hands just before the survey does not count.
    discovery?.onAnswer = { [unowned self] peers in
      let listed: Set<ClusterIdentity> = Set(peers.compactMap { identities[$0] })
      followed.formUnion(listed)
      onVouch(listed)
    }
  }

  /// For `HistoryChoice.vacancy`.
  package var vacancy: String? { endpoints.isEmpty ? JoinScope.vacancy : nil }

  /// Throws if the peer TLS files cannot be used. Calls nobody.
  package static func check(_ settings: ProxyJoinSettings) throws {
    if settings.target != nil { _ = try tls(settings, log: .silent).context(.peers) }
  }

  private static func tls(_ settings: ProxyJoinSettings, log: Log) -> UpstreamTLS {
    var peers = settings.peerTLS.outgoing
    peers.sharedName = settings.target?.dnsName ?? ""
    return UpstreamTLS(endpoints: peers, log)
  }

  /// Turns the loop until the cluster has a member that serves clients.
  package func waitForFirst() -> [EndpointURL] {
    while endpoints.isEmpty { loop.turn(waits: true) }
    return endpoints
  }

  private func ask() {
    let peers = Set(named + known).filter { !$0.scheme.isUnix }.sorted()
    survey = PeerSurvey(peers, dialer, tls, loop: loop, reusesConnections: true, isUsable: { _ in true }) {
      [unowned self] results in
      timer?.once(after: Limits.Join.idleInterval)
      scope.named = discovery?.named
      adopt(scope.screen(results))
    }
  }

  /// If there are several histories, all are passed on, and `HistoryChoice` decides between them.
  private func adopt(_ results: PeerSurvey.Results) {
    identities = [:]
    for case (let peer, .success(let reply)) in results { identities[peer] = reply.identity }
    // The address of a former member may belong to another cluster by now. Only the name can introduce one.
    let replies = results.compactMap { peer, result -> PeerSurvey.Reply? in
      guard case .success(let reply) = result, !reply.list.nonVoterPeers.contains(peer) else { return nil }
      return followed.isEmpty || followed.contains { !$0.conflicts(with: reply.identity) } ? reply : nil
    }
    let found = Set(
      replies.flatMap { reply in reply.list.clientURLs.filter { reply.list.roles[$0] == .voter } }
    ).sorted()
    guard !found.isEmpty else {
      report(results)
      return publish(endpoints.filter(scope.admits))
    }
    (known, followed, lastFailure) = (replies.flatMap(\.list.peerURLs), Set(replies.map(\.identity)), "")
    publish(found)
  }

  private func publish(_ found: [EndpointURL]) {
    if exchange(&endpoints, with: found) != found { onChange(found) }
  }

  private func report(_ results: PeerSurvey.Results) {
    var failure = "no member serves clients yet"
    for case (let peer, .failure(let error)) in results { failure += "; \(peer.text): \(error)" }
    if exchange(&lastFailure, with: failure) != failure {
      log(.warning, "waiting for the cluster", LogField("error", failure))
    }
  }
}
