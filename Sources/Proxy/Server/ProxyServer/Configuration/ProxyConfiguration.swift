import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdEvent
import EtcdHTTP
import EtcdPipeline
import EtcdProxyHistory
import EtcdTLS
import EtcdTenancy
import EtcdTransport
import EtcdUpstream

/// Everything that a proxy needs to know. Each command line is translated into one, and its peculiarities end there.
struct ProxyConfiguration: Sendable {
  var source: ClusterSource
  var upstream: UpstreamSettings
  var pipeline: PipelineSettings = PipelineSettings()
  var ports: ClientPortSettings = ClientPortSettings()
  var listenURLs: [EndpointURL] = []
  var metricsURLs: [EndpointURL] = []
  /// May generate a key pair. Returns nil if no port uses TLS.
  var makeServerTLS: @Sendable (Log) throws -> TLSContext? = { _ in nil }
  /// A client's certificate must be valid for its address.
  var checksClientAddress: Bool = false
  var maxConcurrentStreams: UInt32 = Limits.HTTP2.concurrentStreams
  var pingPolicy: PingPolicy = PingPolicy(minTime: .zero)
  var keepalive: Keepalive = .off
  /// `/metrics` on the metrics port includes those of a member.
  var includesMemberMetrics: Bool = false
  /// With ordered reads, clients wait in the backlog for the first read instead of being refused.
  var bindsEarly: Bool = false
  /// The package that logs the problems of client connections; nil for the proxy's own.
  var portsPackage: String?
  /// Write the lines that other programs wait for.
  var logListening: @Sendable (Log) -> Void = { _ in }
  var logStart: @Sendable (Log) -> Void = { _ in }

  /// The line that a proxy logs when it begins to serve.
  func summary(_ members: UpstreamMembers) -> String {
    let (features, isTCP) = (pipeline.features, upstream.passesTLSThrough)
    let extras: [String] = [
      (features.mirror.isOn, "a mirror"), (!features.namespace.isEmpty, "a namespace"),
      (features.hasTenants, "tenants"),
    ].filter(\.0).map(\.1)
    let mode: String =
      (isTCP ? "TCP" : features.isReadOnly ? "readonly" : "read-write") + " proxy"
      + (extras.isEmpty ? "" : " with " + extras.joined(separator: " and "))
    let endpoints: String = members.endpoints.map(\.pool.label).joined(separator: ",")
    let cluster: String =
      members.history.decision.followed?.cluster.map { "cluster " + String($0, radix: 16) } ?? "cluster"
    var parts: [String] = [
      mode, "clients on " + listenURLs.map { isTCP ? $0.authority : $0.text }.joined(separator: ","),
      endpoints.isEmpty ? "no member found yet" : "\(cluster) at \(endpoints)",
    ]
    if pipeline.hasConsole, !isTCP, let url = listenURLs.first(where: { !$0.scheme.isUnix }) {
      parts.append(
        "console at \(EndpointURL(scheme: url.scheme, host: url.isWildcard ? "localhost" : url.host, port: url.port).text)/"
      )
    }
    return "ready: " + parts.joined(separator: "; ")
  }

  /// Throws what a start would throw, as far as that is known without the network. Creates no files.
  func check() throws {
    _ = try source.listedEndpoints()
    _ = try UpstreamTLS(upstream, pipeline.features, .silent)
    if case .query(.clientRecords(_, _, let tls?)) = source.seeds, !tls.trustedCAFile.isEmpty {
      _ = try TLSContext(.client, tls)
    }
    if pipeline.features.hasTenants { _ = try TenantsFile.read(pipeline.features.tenantsFile) }
  }
}

extension ProxyConfiguration {
  /// The flags that `etcd grpc-proxy` and `etcd gateway` share.
  ///
  /// - Parameter tls: verifies the endpoints that SRV records name.
  init(
    _ settings: some ProxySettings, endpoints: [String], _ preference: EndpointSettings,
    _ upstream: UpstreamSettings, tls: TLSSettings
  ) throws {
    self.init(source: ClusterSource(.endpoints(endpoints)), upstream: upstream)
    if let target = settings.join.target {
      (source.seeds, source.refreshInterval) = (
        .query(.join(target, proxy: "")), Limits.Upstream.joinRefreshInterval
      )
      self.upstream.peerTLS = settings.join.peerTLS.outgoing
      self.upstream.peerTLS.sharedName = target.dnsName ?? ""
      // A dropped address may lead to a copy of the cluster.
      self.upstream.removalTime = Limits.Upstream.removalTime
    } else if !settings.discoveryDomain.isEmpty {
      source.seeds = .query(
        .clientRecords(
          domain: settings.discoveryDomain, serviceName: settings.discoveryServiceName,
          tls: settings.insecureDiscovery ? nil : tls.discovered(in: settings.discoveryDomain)))
    }
    let authorities: [String] = try source.listedEndpoints()?.map(\.url.authority) ?? []
    self.upstream.weights = Dictionary(zip(authorities, preference.weights)) { $1 }
    self.upstream.prefersNearest = preference.prefersNearest
  }

  /// Go listens on the first address of a name. Blocks during the lookup.
  static func listenURL(_ address: String, isSecure: Bool) throws -> EndpointURL {
    guard let (host, text) = splitHostPort(address), let port = UInt16(text) else {
      throw ProxyFailure("failed to validate listen address: \(address)")
    }
    guard let first = Resolver.addressesNow(of: host, port: port).first else {
      throw ProxyFailure("failed to resolve listen host: \(host)")
    }
    return EndpointURL(scheme: isSecure ? .https : .http, host: first.host, port: text)
  }
}

extension UpstreamSettings {
  /// The defaults of a proxy that forwards connections.
  static func passingThrough(_ probeTLS: TLSSettings) -> UpstreamSettings {
    var settings = UpstreamSettings(
      failureWait: Limits.Gateway.outageCheckInterval, dialTimeout: Limits.Gateway.dialTimeout, [.gateway])
    settings.timings.outageWait = Limits.Gateway.outageCheckInterval
    (settings.passesTLSThrough, settings.endpointTLS) = (true, probeTLS)
    // Probes send nothing secret, and clients verify the member themselves.
    settings.endpointTLS.insecureSkipVerify = true
    return settings
  }

  /// The defaults of a proxy whose clients share calls. Such a call must never wait for a member that is away, or lead back to the proxy.
  static func sharing(_ features: ProxyFeatures, _ wordings: [Wording]) -> UpstreamSettings {
    var settings = UpstreamSettings(
      failureWait: features.mirror.isOn ? Limits.Mirror.failureWait : Limits.GRPCProxy.failureWait,
      dialTimeout: Settings.defaults.proxyDialTimeout, wordings)
    settings.writeTimeout = Settings.defaults.proxyWriteTimeout
    (settings.sharedDialTimeout, settings.sharedWriteTimeout) = (Limits.Client.connectTimeout, .zero)
    (settings.connectWait, settings.removalTime) = (.forProxy, Limits.Upstream.removalTime)
    settings.keepalive = Keepalive(
      interval: Limits.Client.pingInterval, timeout: .seconds(20), onlyWithStreams: true)
    if features.mirror.isOn { settings.timings.idleInterval = Limits.Upstream.mirrorProbeInterval }
    return settings
  }
}
