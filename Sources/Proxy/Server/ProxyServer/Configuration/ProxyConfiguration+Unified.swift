import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdDisk
import EtcdForwarding
import EtcdHTTP
import EtcdPipeline
import EtcdPlatform
import EtcdTLS
import EtcdTransport
import EtcdUpstream
import Glibc

extension ProxyConfiguration {
  /// `etcd proxy`.
  ///
  /// - Parameter usesServerRecords: see `UnifiedProxySettings.choosesServerRecords`.
  init(_ settings: UnifiedProxySettings, usesServerRecords: Bool) throws {
    let base: Settings = settings.base
    self.init(base)
    (logStart, portsPackage, includesMemberMetrics) = ({ _ in }, nil, !settings.forwardsPages)
    makeServerTLS = { try makeTLS(base, $0, automaticIn: base.dataDirectory + settings.generatedPairFolder) }
    maxConcurrentStreams =
      [0, .max].contains(base.maxConcurrentStreams) ? Limits.HTTP2.concurrentStreams : base.maxConcurrentStreams
    listenURLs = try listenURLs.map { url in
      let isBindable: Bool = url.scheme.isUnix || url.hasAddress || url.host == "localhost" && !settings.isTCP
      return isBindable ? url : try Self.listenURL(url.authority, isSecure: url.scheme.isSecure)
    }
    try setSource(settings, usesServerRecords)
    setUpstream(settings)
    setPipeline(settings)
  }

  private mutating func setSource(_ settings: UnifiedProxySettings, _ usesServerRecords: Bool) throws {
    let base: Settings = settings.base
    if !settings.endpoints.isEmpty {
      source.seeds = .endpoints(
        settings.isTCP ? try settings.endpoints.map(Self.authority) : settings.endpoints)
    } else if !base.discoveryDomain.isEmpty, !usesServerRecords {
      // Without --tcp, each connection verifies its member, so the proxy can start while all of them are down.
      let checks: Bool = settings.isTCP && (settings.requiresTLS || !settings.memberTLS.trustedCAFile.isEmpty)
      let tls: TLSSettings? = checks ? settings.memberTLS.outgoing.discovered(in: base.discoveryDomain) : nil
      source.seeds = .query(
        .clientRecords(domain: base.discoveryDomain, serviceName: base.discoveryServiceName, tls: tls))
    }
    let hasMirror: Bool = base.proxyFeatures.mirror.isOn
    let hasDirectory: Bool = hasMirror || settings.isSet("data-dir") || source.namesPeers && !base.join.isOn
    (source.directory, source.savesPeers) = (
      hasDirectory ? base.dataDirectory : nil, hasDirectory && source.namesPeers
    )
    (source.isDefault, source.extendsSeeds, source.startsWithoutEndpoints) = (false, true, hasMirror)
    source.prefersTLS = settings.callsWithTLS && !settings.isTCP
    (source.ignoresPlainRecords, source.followsRecordWeights) = (source.prefersTLS, settings.isTCP)
    let listed: [MemberEndpoint] = try source.listedEndpoints() ?? []
    if let own = listed.first,
      listed.allSatisfy({ endpoint in listenURLs.contains { $0.isReached(by: endpoint.url) } })
    {
      throw ProxyFailure(
        "--endpoints names \(own.url.authority), where the proxy itself would listen; choose another --listen-addr"
      )
    }
  }

  private mutating func setUpstream(_ settings: UnifiedProxySettings) {
    let (http, pings) = (upstream, settings.keepAlives)
    var tls: TLSSettings = settings.memberTLS.outgoing
    guard !settings.isTCP else {
      upstream = .passingThrough(tls)
      (upstream.weights, upstream.prefersNearest, upstream.peerTLS) = (
        http.weights, http.prefersNearest, http.peerTLS
      )
      (upstream.removalTime, upstream.sendsProxyProtocol) = (http.removalTime, settings.sendsProxyProtocol)
      if settings.isSet("failure-wait") { upstream.timings.failureWait = http.timings.failureWait }
      if settings.isSet("dial-timeout") { upstream.dialTimeout = http.dialTimeout }
      return
    }
    (tls.insecureSkipVerify, tls.cipherSuites) = (settings.skipsVerification, http.endpointTLS.cipherSuites)
    (tls.requiresEmptyCN, tls.sharedName) = (http.endpointTLS.requiresEmptyCN, http.endpointTLS.sharedName)
    if case .query(.clientRecords(let domain, _, _)) = source.seeds { tls = tls.discovered(in: domain) }
    (upstream.endpointTLS, upstream.wordings) = (tls, [.httpProxy])
    // Without a list from the peer ports, only gRPC's health check tells learners from voters.
    upstream.probesPage = http.probesPage && source.namesPeers
    upstream.keepalive = Keepalive(
      interval: pings.memberInterval > .zero
        ? max(pings.memberInterval, Limits.Client.pingInterval) : http.keepalive.interval,
      timeout: pings.memberTimeout > .zero ? pings.memberTimeout : http.keepalive.timeout,
      onlyWithStreams: !pings.pingsIdleMembers)
  }

  private mutating func setPipeline(_ settings: UnifiedProxySettings) {
    let requestBytes: Int =
      settings.maxRequestBytes > 0 ? settings.maxRequestBytes : Limits.HTTPProxy.messageBytes
    pipeline.limits = MessageLimits(
      grpcRequest: requestBytes, jsonRequest: requestBytes,
      reply: settings.maxResponseBytes > 0 ? settings.maxResponseBytes : Limits.Client.receiveBytes)
    let registers: Bool = !settings.resolverPrefix.isEmpty
    if registers { pipeline.registration = (settings.resolverPrefix, Int(settings.resolverTTL.seconds)) }
    pipeline.advertised = AdvertisedURLs(
      address: registers ? settings.advertisedURLs[0] : "", configured: settings.advertisedURLs,
      listening: listenURLs)
    (pipeline.servesKeys, pipeline.hasProfiles) = (true, settings.base.enableProfiling)
    (pipeline.forwardsPages, pipeline.hasOwnHealth) = (settings.forwardsPages, !settings.forwardsPages)
    pipeline.mirrorDirectory = settings.base.dataDirectory + "/mirror"
  }
}

extension UnifiedProxySettings {
  /// Whether `--discovery-srv` uses the records of peer ports. Blocks during the lookups, so it is decided once, at the start.
  func choosesServerRecords() -> Bool {
    guard recordKind == "auto", !base.discoveryDomain.isEmpty else { return recordKind == "server" }
    func exist(_ service: SRVEndpoints.Service) -> Bool {
      let found = try? SRVEndpoints.lookUp(
        service, domain: base.discoveryDomain, serviceName: base.discoveryServiceName)
      return found?.endpoints.isEmpty == false
    }
    // Peers that an earlier start has saved let the proxy start during a DNS outage.
    let hasRunBefore = (try? localDisk.value.exists(base.dataDirectory + "/cluster")) == true
    return !exist(.clients) && (hasRunBefore || exist(.members))
  }
}
