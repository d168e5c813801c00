import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdEvent
import EtcdInternalClient
import EtcdProxyHistory
import EtcdTLS
import EtcdTransport
import EtcdWire

/// How a gRPC proxy finds and calls the members, by its settings.
package final class GRPCProxyMembers {
  private var settings: GRPCProxySettings
  /// nil where the members are named by `--endpoints`.
  private let discovery: EndpointDiscovery?
  /// nil without `--join`.
  private let joined: JoinedEndpoints?
  private var syncTimer: Timer?
  private var syncClient: Client?
  /// The endpoints at the start, or at the last reload.
  private var first: [String]
  private let tls: TLSSettings?
  /// Made by the first `pageDialer` that needs it.
  private var pageTLS: TLSContext?
  private let log: Log

  /// Looks the members up in DNS where the settings ask for that, and waits for the result.
  package init(_ settings: GRPCProxySettings, _ loop: EventLoop, log: Log) throws {
    self.settings = settings
    self.log = log
    let files = Self.tls(settings, log: log)
    joined = try JoinedEndpoints(settings.join, loop, log: log)
    if let joined {
      var files = files
      files?.sharedName = settings.join.target?.dnsName ?? ""
      (discovery, first, tls) = (nil, joined.waitForFirst().map(\.text), files)
    } else if settings.discoveryDomain.isEmpty {
      (discovery, first, tls) = (nil, settings.endpoints.filter { !$0.isEmpty }, files)
    } else {
      let checked = EndpointDiscovery.settings(files ?? TLSSettings(), domain: settings.discoveryDomain)
      let discovery = try EndpointDiscovery(
        loop, domain: settings.discoveryDomain, tls: settings.insecureDiscovery ? nil : checked, log: log)
      self.discovery = discovery
      first = try discovery.waitForFirst(serviceName: settings.discoveryServiceName).map(\.url)
      // Calls accept the same certificate names as the check did.
      tls = settings.insecureDiscovery ? files : checked
    }
  }

  /// Throws if the proxy could not start with these settings, as far as that is known without the network.
  package static func check(_ settings: GRPCProxySettings) throws {
    try JoinedEndpoints.check(settings.join)
    let proxy = GRPCProxyMembers(offline: settings)
    // A name may lead to `https` endpoints at any time.
    guard settings.join.target == nil, settings.discoveryDomain.isEmpty else {
      _ = try proxy.upstreamTLS(isUsed: proxy.tls != nil)
      return
    }
    _ = try proxy.upstreamTLS(isUsed: proxy.firstEndpoints().contains(where: \.url.scheme.isSecure))
  }

  private init(offline settings: GRPCProxySettings) {
    (self.settings, log, discovery, joined) = (settings, .silent, nil, nil)
    (first, tls) = (settings.endpoints.filter { !$0.isEmpty }, Self.tls(settings, log: .silent))
  }

  private func firstEndpoints() throws -> [MemberEndpoint] {
    guard !first.isEmpty else { throw ProxyFailure("no endpoints found") }
    return try first.map { text in
      if let found = endpoint(text) { return found }
      throw ProxyFailure("error parsing endpoint \(goQuoted(text)): it must be host:port or a URL of that")
    }
  }

  /// - Parameter isUsed: the files are read now, so that a mistake shows.
  private func upstreamTLS(isUsed: Bool) throws -> UpstreamTLS {
    let files: UpstreamTLS = UpstreamTLS(endpoints: tls ?? TLSSettings(), features: settings.features, log)
    if files.forwardsIdentity { try files.checkFiles() }
    guard isUsed else { return files }
    // OpenShift gives a proxy that only serves metrics a certificate with a common name. Metrics can be fetched with it; gRPC
    // connections are still refused, and the log says why.
    let servesOnlyMetrics: Bool = !settings.metricsURL.isEmpty && settings.advertiseClientURL.isEmpty
    if servesOnlyMetrics { _ = try pageContext() } else { try files.checkFiles() }
    return files
  }

  /// Connects to the members, and follows their changes while this object lives.
  package func connect(_ loop: EventLoop, ioThreads: IOThreads?, connectionLimit: Int, seed: UInt64) throws
    -> UpstreamMembers
  {
    let endpoints: [MemberEndpoint] = try firstEndpoints()
    let members: UpstreamMembers = UpstreamMembers(
      loop, .defaults, peers: nil,
      tls: try upstreamTLS(isUsed: endpoints.contains(where: \.url.scheme.isSecure)),
      preference: preference(seed: seed),
      standing: StandingConnections(settings.features, keepAlives: settings.keepAlives, ioThreads: ioThreads),
      connectionLimit: connectionLimit, log: log, saved: savedState, logsAsHTTPProxy: settings.forwardsPages)
    members.configure(endpoints)
    discovery?.onChange = { [unowned self] in members.configure($0.compactMap { endpoint($0.url) }) }
    joined?.onChange = { [unowned self] in
      members.history.choice.vacancy = joined?.vacancy
      members.configure($0.compactMap { endpoint($0.text) })
    }
    discovery?.onVouch = members.history.vouch
    joined?.onVouch = members.history.vouch
    scheduleSync(members)
    return members
  }

  /// Applies reloaded settings that have passed `check`: endpoints, their preferences, auto-sync and keepalives.
  package func reconfigure(_ settings: GRPCProxySettings, _ members: UpstreamMembers, seed: UInt64) {
    let former: GRPCProxySettings = exchange(&self.settings, with: settings)
    var endpoints: [MemberEndpoint] = members.configured
    if discovery == nil, joined == nil {
      first = settings.endpoints.filter { !$0.isEmpty }
      endpoints = first.compactMap { endpoint($0) }
    }
    members.reconfigure(settings, preference(seed: seed))
    let hasMoved: Bool = ClusterSource(settings) != ClusterSource(former)
    if hasMoved { members.history.reconfigure(ClusterSource(settings), endpoints.map(\.url)) }
    if hasMoved || settings.endpointSyncInterval <= .zero { members.configure(endpoints) }
    if hasMoved || settings.endpointSyncInterval != former.endpointSyncInterval { scheduleSync(members) }
  }

  private func preference(seed: UInt64) -> EndpointPreference {
    EndpointPreference(settings.features.preference, endpoints: discovery == nil ? first : [], seed: seed)
  }

  private func scheduleSync(_ members: UpstreamMembers) {
    syncTimer = nil
    // `--join` follows the member list already, without the addresses that members have lost.
    guard settings.endpointSyncInterval > .zero, joined == nil else { return }
    let client: Client = syncClient ?? Client(OwnCalls(members, ClientSettings(endpoints: [])))
    syncClient = client
    syncTimer = Timer(members.loop, after: settings.endpointSyncInterval) { [unowned self] in
      sync(members, client)
    }
  }

  /// A proxy that needs no directory otherwise does not create the default one, in whatever its working directory is.
  private var savedState: SavedState? {
    let hasDirectory: Bool =
      settings.features.mirror.isOn || !["", "default.proxy"].contains(settings.dataDirectory)
    return hasDirectory
      ? SavedState(directory: settings.dataDirectory, ClusterSource(settings), sharedPeers: [], log: log) : nil
  }

  /// Dials an endpoint for a page that the proxy fetches for itself. No client's request travels on such a connection, so its certificate may
  /// have a common name.
  package func pageDialer(_ members: UpstreamMembers, _ url: EndpointURL) throws -> PeerCall.Dialer {
    PeerCall.Dialer(
      loop: members.loop, resolver: members.resolver, tls: url.scheme.isSecure ? try pageContext() : nil,
      dialTimeout: Limits.GRPCProxy.scrapeTimeout)
  }

  private func pageContext() throws(TLSError) -> TLSContext? {
    if let pageTLS { return pageTLS }
    var settings: TLSSettings = tls ?? TLSSettings()
    (settings.requiresEmptyCN, settings.protocols) = (false, ["http/1.1"])
    pageTLS = try TLSContext(.client, settings)
    pageTLS?.logTrustChanges(to: log)
    return pageTLS
  }

  /// Replaces the endpoints by the members' client URLs, again and again. As etcd 3.5: client/v3/client.go, autoSync and Sync.
  private func sync(_ members: UpstreamMembers, _ client: Client) {
    let deadline = client.loop.now + Limits.GRPCProxy.connectWaitTime
    client.call(EtcdRPC.memberList, MemberListRequest(linearizable: true), deadline: deadline) {
      [weak self, weak timer = syncTimer] result in
      // A reload replaces the timer. The reply may then come from the former cluster.
      guard let self, let timer, timer === syncTimer else { return }
      timer.once(after: settings.endpointSyncInterval)
      switch result {
      case .success(let reply):
        // Learners serve hardly any call. A member that has not started yet has no name.
        let found: [MemberEndpoint] = reply.members.filter { !$0.isLearner && !$0.name.isEmpty }.flatMap {
          member in
          member.clientURLs.compactMap { self.endpoint($0, name: member.name) }
        }
        // A cluster whose members advertise nothing is still reached by the present endpoints.
        guard !found.isEmpty else { return }
        // The proxy could not return from a provisional choice without the earlier endpoints.
        let earlier: Set<EndpointURL> = members.history.choice.earlierSites(in: .endpoints).subtracting(
          found.map(\.url))
        members.install(found + earlier.sorted().map { MemberEndpoint(url: $0) })
      case .failure(let failure): log(.warning, "Auto sync endpoints failed.", LogField("error", "\(failure)"))
      }
    }
  }

  /// Nil if the text is no endpoint. As in `Client`, the first endpoint decides whether all are encrypted. DNS may name both kinds.
  private func endpoint(_ text: String, name: String = "") -> MemberEndpoint? {
    let parsed: ClientEndpoint = ClientEndpoint(text)
    guard parsed.isUnixSocket || parsed.port != nil else { return nil }
    let isSecure: Bool =
      switch discovery == nil ? ClientEndpoint(first[0]).scheme : parsed.scheme {
      case .http: false
      case .https, .unixs: true
      case .unix, nil: tls != nil
      }
    let url: EndpointURL? = try? EndpointURL(
      parsing: "\(parsed.isUnixSocket ? "unix" : "http")\(isSecure ? "s" : "")://\(parsed.authority)")
    return url.map { MemberEndpoint(url: $0, name: name, label: text) }
  }

  private static func tls(_ settings: GRPCProxySettings, log: Log) -> TLSSettings? {
    let files = settings.upstreamTLS
    guard
      !files.isEmpty || !files.trustedCAFile.isEmpty || settings.skipsVerification
    else { return nil }
    var tls = TLSSettings(
      certFile: files.certificateFile, keyFile: files.keyFile, trustedCAFile: files.trustedCAFile)
    // Members take a common name for a user, and every client of the proxy would get that user's rights.
    tls.requiresEmptyCN = !settings.features.needsListing
    tls.insecureSkipVerify = settings.skipsVerification
    if settings.skipsVerification {
      log(
        .warning,
        "--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS "
          + "certificates. This option should be enabled only for testing purposes.")
    }
    return tls
  }
}
