import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdProxyHistory
import EtcdTLS
import EtcdTransport

/// Where the HTTP proxy gets the list of members.
final class MemberListSource {
  private unowned let loop: EventLoop
  var settings: Settings { didSet { lastDialer = nil } }
  /// The peers in `proxy/cluster` at the start, and those that DNS has listed last. They can only lead back to the same cluster.
  private var remembered: (file: [EndpointURL], dns: [EndpointURL])
  private let resolver: Resolver
  private let tls: UpstreamTLS
  private let log: Log
  private var survey: PeerSurvey?
  /// Holds the idle connections between two surveys.
  private var lastDialer: PeerCall.Dialer?
  /// nil without `--discovery-srv`, `--join`, or a token that has yet to be read.
  private var discovery: PeerDiscovery?
  /// Nil without `--join`.
  private(set) var scope: JoinScope?
  private var startTimer: Timer?
  private var onReady: (() -> Void)?
  private var lastWarning: String?

  init(
    _ loop: EventLoop, _ settings: Settings, _ resolver: Resolver, _ tls: UpstreamTLS, shared: [EndpointURL],
    log: Log
  ) {
    remembered = (shared, [])
    scope = settings.join.target.map { JoinScope(isDNSName: $0.dnsName != nil) }
    self.loop = loop
    self.settings = settings
    self.resolver = resolver
    self.tls = tls
    self.log = log
  }

  /// Asks all these peers. Calls `done` once, never from here. Cancels a survey that is under way.
  func survey(
    _ peers: [EndpointURL], isUsable: @escaping (ClusterIdentity) -> Bool,
    _ done: @escaping (PeerSurvey.Results) -> Void
  ) {
    survey?.cancel()
    let context: TLSContext?
    do throws(TLSError) {
      context = peers.contains(where: \.scheme.isSecure) ? try tls.context(.peers) : nil
    } catch {
      return loop.post { done(peers.map { ($0, .failure(ProxyFailure("\(error)"))) }) }
    }
    let dialer =
      lastDialer.flatMap { $0.tls === context ? $0 : nil }
      ?? PeerCall.Dialer(
        loop: loop, resolver: resolver, tls: context, dialTimeout: settings.proxyDialTimeout)
    lastDialer = dialer
    survey = PeerSurvey(
      peers, dialer, tls, loop: loop, reusesConnections: settings.join.isOn, isUsable: isUsable
    ) { [unowned self] results in
      scope?.named = discovery?.named
      done(scope?.screen(results) ?? results)
    }
  }

  /// After a successful survey, warns once if the configured peers do not confirm the cluster that the proxy serves.
  func warnIfUnconfirmed(_ choice: HistoryChoice<EndpointURL>) {
    let found: [ClusterIdentity] = choice.identitiesAtConfiguredSites
    guard let followed = choice.followed, choice.doubt != nil || !found.isEmpty,
      found.allSatisfy(followed.conflicts), !ClusterSource(settings).isDefault
    else { return }
    let reason: String =
      found.first.map { "the configured peers belong to \($0.name)" } ?? "no configured peer answers"
    guard exchange(&lastWarning, with: reason) != reason else { return }
    log(
      .warning,
      "proxy: serving \(followed.name) at remembered addresses, although \(reason). If that is the wrong cluster, remove "
        + "\(goQuoted(ClusterFile(dataDirectory: settings.dataDirectory).path)) and restart the proxy")
  }

  /// The peers to try when none in the member list answers.
  func fallbackPeers(_ choice: HistoryChoice<EndpointURL>) -> [EndpointURL] {
    (choice.configured ?? []).union(remembered.file + remembered.dns).sorted()
  }

  /// The members' endpoints, without the proxy's own.
  func endpoints(of list: MemberList) -> [MemberEndpoint] {
    list.clientURLs(besides: settings.listenClientURLs).map {
      MemberEndpoint(url: $0, name: list.names[$0] ?? "", role: list.roles[$0])
    }
  }

  /// Keeps the configured sites of `history` equal to the current answer for the name or token in the flags.
  ///
  /// - Parameter ready: called when the first survey can begin. A saved cluster that is in doubt waits briefly for the first answer.
  func followName(for history: UpstreamHistory, changed: @escaping () -> Void, ready: @escaping () -> Void) {
    let remember: ([EndpointURL]) -> Void = { [unowned self] in
      remembered.dns = $0
      history.choice.replace(.dns, by: $0)
    }
    if let target = settings.join.target {
      discovery = PeerDiscovery(loop, joining: target, proxy: settings.discoveryProxy, log: log, remember)
    } else if !settings.discoveryDomain.isEmpty {
      discovery = PeerDiscovery(
        loop, domain: settings.discoveryDomain, serviceName: settings.discoveryServiceName, log: log, remember)
    } else if settings.usesToken, history.choice.configured?.isEmpty == true {
      discovery = PeerDiscovery(loop, tokenOf: settings)
    }
    discovery?.onAnswer = { [unowned self] in
      adopt(answer: $0, history)
      changed()
      onReady.take()?()
    }
    guard discovery != nil, history.choice.doubt != nil else { return ready() }
    onReady = ready
    startTimer = Timer(loop, after: Limits.ProxyHistory.surveyTime) { [unowned self] in onReady.take()?() }
  }

  private func adopt(answer peers: [EndpointURL], _ history: UpstreamHistory) {
    history.choice.configured = Set(peers)
    if settings.join.isOn {
      // Addresses of pods change hands within seconds, so a cluster counts only if a later lookup still lists its address.
      history.vouch(for: Set(history.choice.identitiesAtConfiguredSites))
    } else if settings.usesToken {
      history.saved?.note(tokenPeers: peers)
      // Posted: the object is still at work.
      loop.post { [self] in discovery = nil }
    }
  }
}
