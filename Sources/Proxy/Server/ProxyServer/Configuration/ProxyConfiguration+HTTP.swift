import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdForwarding
import EtcdHTTP
import EtcdPipeline
import EtcdTLS
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream

extension ProxyConfiguration {
  /// `etcd --proxy on|readonly`. As etcd 3.4: etcdmain/etcd.go, startProxy.
  init(_ settings: Settings) {
    self.init(source: Self.source(settings), upstream: Self.upstream(settings), ports: settings.clientPorts)
    (listenURLs, metricsURLs, portsPackage) = (settings.listenClientURLs, settings.listenMetricsURLs, "embed")
    makeServerTLS = { try makeTLS(settings, $0, automaticIn: settings.dataDirectory + "/proxy/clientCerts") }
    checksClientAddress = settings.clientTLS.requiresClientCertificate
    maxConcurrentStreams = min(settings.maxConcurrentStreams, Limits.HTTP2.concurrentStreams)
    pingPolicy = PingPolicy(minTime: settings.keepAliveMinTime)
    keepalive = Keepalive(interval: settings.keepAliveInterval, timeout: settings.keepAliveTimeout)
    logStart = { log in
      for url in settings.listenClientURLs {
        log(
          .info, "v2 proxy started listening on client requests on \(goQuoted(url.text))",
          zap: ZapLine(.info, "v2 proxy started listening on client requests", LogField("host", url.text)))
      }
    }

    pipeline.features = settings.proxyFeatures
    if settings.proxy == "readonly" { pipeline.features.isReadOnly = true }
    if settings.isSet("max-request-bytes") {
      let bytes: Int = settings.maxRequestBytes + Limits.Request.grpcOverheadBytes
      pipeline.limits = MessageLimits(grpcRequest: bytes, jsonRequest: bytes, reply: Limits.Client.receiveBytes)
    }
    let advertised: [EndpointURL] = settings.isSet("advertise-client-urls") ? settings.advertiseClientURLs : []
    pipeline.advertised = AdvertisedURLs(configured: advertised.map(\.text), listening: listenURLs)
    (pipeline.access, pipeline.hasConsole) = (AccessControl(settings), ports.enableConsole)
    pipeline.mirrorDirectory = settings.dataDirectory + "/proxy/mirror"
  }

  private static func source(_ settings: Settings) -> ClusterSource {
    var source = ClusterSource(.peers(settings.initialCluster))
    if let target = settings.join.target {
      source.seeds = .query(.join(target, proxy: settings.discoveryProxy))
    } else if settings.usesToken {
      source.seeds = .query(.token(settings))
    } else if !settings.discoveryDomain.isEmpty {
      source.seeds = .query(
        .peerRecords(
          domain: settings.discoveryDomain, serviceName: settings.discoveryServiceName,
          patience: settings.discoveryTimeout))
    } else {
      source.isDefault = !settings.isSet("initial-cluster") || settings.initialCluster.isEmpty
    }
    (source.directory, source.savesPeers) = (settings.dataDirectory + "/proxy", true)
    (source.refreshInterval, source.ownURLs) = (settings.proxyRefreshInterval, settings.listenClientURLs)
    return source
  }

  private static func upstream(_ settings: Settings) -> UpstreamSettings {
    let features: ProxyFeatures = settings.proxyFeatures
    var upstream = UpstreamSettings(failureWait: settings.proxyFailureWait, dialTimeout: .zero, [.httpProxy])
    upstream.probesPage = true
    upstream.timings.busyInterval = Limits.Upstream.idleProbeInterval
    upstream.timings.silenceLimit = Limits.Upstream.silenceLimit
    if settings.join.isOn { upstream.removalTime = Limits.Upstream.removalTime }
    if features.handlesCalls { upstream = .sharing(features, [.httpProxy, .grpcProxy]) }

    if settings.isSet("proxy-failure-wait") { upstream.timings.failureWait = settings.proxyFailureWait }
    if settings.isSet("proxy-write-timeout") { upstream.sharedWriteTimeout = nil }
    (upstream.writeTimeout, upstream.sharedDialTimeout) = (settings.proxyWriteTimeout, nil)
    upstream.dialTimeout = settings.proxyDialTimeout > .zero ? settings.proxyDialTimeout : .seconds(3_600)
    upstream.readTimeout = settings.proxyReadTimeout
    (upstream.weights, upstream.prefersNearest) = (
      features.preference.namedWeights, features.preference.prefersNearest
    )

    func outgoing(_ files: TLSFiles, trustsAll: Bool) -> TLSSettings {
      var tls: TLSSettings = files.outgoing
      (tls.insecureSkipVerify, tls.cipherSuites) = (trustsAll, settings.cipherSuites)
      tls.sharedName = settings.join.target?.dnsName ?? ""
      return tls
    }
    upstream.endpointTLS = outgoing(
      settings.proxyUsesPeerFiles ? settings.peerTLS : settings.clientTLS,
      trustsAll: settings.clientTLS.isAutomatic)
    // Calls that clients share are marked as anonymous only by a proxy that needs a common name.
    upstream.endpointTLS.requiresEmptyCN = features.handlesCalls && !features.needsListing
    upstream.peerTLS = outgoing(settings.peerTLS, trustsAll: settings.peerTLS.isAutomatic)
    // As between members: without an authority of their own, peers' certificates must name the domain.
    if !settings.discoveryDomain.isEmpty, upstream.peerTLS.trustedCAFile.isEmpty {
      upstream.peerTLS.serverName = settings.discoveryDomain
    }
    return upstream
  }
}

extension ProgramSettings {
  func isSet(_ flag: String) -> Bool {
    switch origin(of: flag) {
    case .byDefault, .derived: false
    default: true
    }
  }
}
