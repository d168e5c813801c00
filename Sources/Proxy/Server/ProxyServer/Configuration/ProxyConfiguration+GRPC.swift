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
  /// `etcd grpc-proxy start`. As etcd 3.4: etcdmain/grpc_proxy.go, startGRPCProxy.
  init(_ settings: GRPCProxySettings) throws {
    let (features, files, pings) = (settings.features, settings.upstreamTLS, settings.keepAlives)
    var tls = TLSSettings(
      certFile: files.certificateFile, keyFile: files.keyFile, trustedCAFile: files.trustedCAFile)
    // Members take a common name for a user, and every client of the proxy would get that user's rights.
    (tls.requiresEmptyCN, tls.insecureSkipVerify) = (!features.needsListing, settings.skipsVerification)
    tls.sharedName = settings.join.target?.dnsName ?? ""
    try self.init(
      settings, endpoints: settings.endpoints, features.preference,
      .sharing(features, settings.forwardsPages ? [.grpcProxy, .httpProxy] : [.grpcProxy]), tls: tls)
    source.prefersTLS = !files.isEmpty || !files.trustedCAFile.isEmpty || settings.skipsVerification
    if settings.join.target == nil { source.refreshInterval = settings.endpointSyncInterval }
    // A proxy that needs no directory otherwise does not create the default one, in whatever its working directory is.
    if features.mirror.isOn || !["", "default.proxy"].contains(settings.dataDirectory) {
      source.directory = settings.dataDirectory
    }
    // Calls accept the same certificate names as the check of the records did.
    upstream.endpointTLS =
      if case .query(.clientRecords(_, _, let checked?)) = source.seeds { checked } else { tls }
    upstream.keepalive = Keepalive(
      interval: max(pings.memberInterval, Limits.Client.pingInterval), timeout: pings.memberTimeout,
      onlyWithStreams: !pings.pingsIdleMembers)
    upstream.checksEndpointTLS = try source.listedEndpoints()?.contains(where: \.url.scheme.isSecure) ?? true
    // OpenShift gives a proxy that only serves metrics a certificate with a common name. Metrics can be fetched with it; gRPC
    // connections are still refused, and the log says why.
    if upstream.checksEndpointTLS, !settings.metricsURL.isEmpty, settings.advertiseClientURL.isEmpty {
      upstream.checksEndpointTLS = false
      if source.prefersTLS { _ = try UpstreamTLS(upstream, features, .silent).context(.metrics) }
    }
    try setPorts(settings)
    setPipeline(settings)
  }

  private mutating func setPorts(_ settings: GRPCProxySettings) throws {
    (ports, includesMemberMetrics, bindsEarly) = (settings.clientPorts, true, true)
    listenURLs = [try Self.listenURL(settings.listenAddress, isSecure: settings.listensSecurely)]
    do {
      metricsURLs = settings.metricsURL.isEmpty ? [] : [try EndpointURL(parsing: settings.metricsURL)]
    } catch {
      throw ProxyFailure("cannot parse \(goQuoted(settings.metricsURL)): \(error)")
    }
    if metricsURLs.contains(where: \.scheme.isSecure), !settings.listensSecurely {
      throw ProxyFailure(
        "--metrics-addr \(settings.metricsURL) needs --cert-file and --key-file, or --auto-tls")
    }
    if settings.listensSecurely { makeServerTLS = { try Self.serverTLS(settings, $0) } }
    if ![0, .max].contains(settings.maxConcurrentStreams) {
      maxConcurrentStreams = settings.maxConcurrentStreams
    }
    pingPolicy = PingPolicy(minTime: settings.keepAlives.clientMinTime)
    keepalive = Keepalive(
      interval: settings.keepAlives.clientInterval, timeout: settings.keepAlives.clientTimeout)
    let address = LogField("address", settings.listenAddress)
    logListening = { [metricsURLs] log in
      if settings.enableProfiling { log(.info, "gRPC proxy enabled pprof", LogField("path", "/debug/pprof")) }
      log(.info, "listening for gRPC proxy client requests", address)
      for url in metricsURLs { log(.info, "gRPC proxy listening for metrics", LogField("address", url.text)) }
    }
    logStart = { $0(.info, "started gRPC proxy", address) }
  }

  private mutating func setPipeline(_ settings: GRPCProxySettings) {
    var access = Settings.defaults
    access.hostWhitelist = settings.hostWhitelist
    (pipeline.features, pipeline.access, pipeline.hasConsole) = (
      settings.features, AccessControl(access), ports.enableConsole
    )
    let sendBytes: Int = settings.maxSendBytes > 0 ? settings.maxSendBytes : Limits.Client.sendBytes
    // The default is that of Go's proxy, which serves only gRPC.
    pipeline.limits = MessageLimits(
      grpcRequest: sendBytes,
      jsonRequest: sendBytes == GRPCProxySettings.defaultSendBytes ? Limits.HTTPProxy.messageBytes : sendBytes,
      reply: settings.maxReceiveBytes > 0 ? settings.maxReceiveBytes : Limits.Client.receiveBytes)
    let address: String = settings.advertiseClientURL
    let configured: [String] = ["", GRPCProxySettings.defaultAdvertisedURL].contains(address) ? [] : [address]
    pipeline.advertised = AdvertisedURLs(address: address, configured: configured, listening: listenURLs)
    pipeline.mirrorDirectory = settings.dataDirectory + "/mirror"
    (pipeline.forwardsPages, pipeline.hasOwnHealth, pipeline.hasProfiles) = (
      settings.forwardsPages, true, settings.enableProfiling
    )
    if !settings.resolverPrefix.isEmpty {
      pipeline.registration = (settings.resolverPrefix, settings.resolverTTLSeconds)
    }
  }

  private static func serverTLS(_ settings: GRPCProxySettings, _ log: Log) throws -> TLSContext {
    var tls = TLSSettings(certFile: settings.clientTLS.certificateFile, keyFile: settings.clientTLS.keyFile)
    if tls.isEmpty, settings.clientTLS.isAutomatic {
      let host: String = splitHostPort(settings.listenAddress)?.host ?? "127.0.0.1"
      tls = try SelfSigned.settings(
        in: settings.dataDirectory + "/fixtures/proxy", hosts: [host], forClientsToo: false,
        years: settings.selfSignedYears)
    }
    (tls.trustedCAFile, tls.crlFile) = (settings.clientTLS.trustedCAFile, settings.clientTLS.revocationFile)
    tls.cipherSuites = settings.cipherSuites
    if settings.tlsMinVersion == "TLS1.3" { tls.minVersion = .tls13 }
    if settings.tlsMaxVersion == "TLS1.2" { tls.maxVersion = .tls12 }
    let context = try TLSContext(.server, tls)
    context.onReloadFailure = {
      log(.warning, "the changed key pair cannot be used, the former stays in use: \($0)")
    }
    context.logTrustChanges(to: log)
    return context
  }
}
