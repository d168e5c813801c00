import EtcdBase
import EtcdDiscovery
import EtcdDisk
import EtcdEvent
import EtcdHTTP
import EtcdPipeline
import EtcdPlatform
import EtcdProxyHistory
import EtcdSettings
import EtcdTCPGateway
import EtcdTLS
import EtcdTenancy
import EtcdTracing
import EtcdTransport
import EtcdUpstream

/// A proxy's settings in the forms that its parts need.
package struct ProxyConfiguration: Sendable {
  let settings: ProxySettings
  let source: ClusterSource
  let upstream: UpstreamSettings
  let pipeline: PipelineSettings
  let standby: StandbyTLS?
  package let listenURLs: [EndpointURL]
  package let metricsURLs: [EndpointURL]

  var ports: ClientPortSettings { settings.clientPorts }
  var wording: ProxyWording { settings.compatibility.wording }

  /// Blocks while it resolves a host name in the listen address.
  ///
  /// - Parameter usesServerRecords: nil unless DNS has decided that.
  init(_ given: ProxySettings, usesServerRecords: Bool? = nil, standby: StandbyTLS? = nil) throws {
    var settings: ProxySettings = try given.resolvingCertificate()
    if standby?.clients != nil {
      settings.features.certificate = .standby
      settings.features.forwardsIdentity = true
    }
    self.settings = settings
    self.standby = standby
    let keepsLocalhost: Bool = !settings.isTCP && !settings.compatibility.resolvesListenHost
    listenURLs = try settings.listenURLs().map {
      keepsLocalhost && $0.host == "localhost" ? $0 : try Self.bindable($0)
    }
    metricsURLs = try settings.metricsURLs()
    source = try ClusterSource(
      settings, usesServerRecords: usesServerRecords ?? (settings.recordKind == "server"), ownURLs: listenURLs,
      standby: standby)
    upstream = UpstreamSettings(settings, source, standby: standby)
    pipeline = PipelineSettings(settings, listening: listenURLs)
  }

  /// What a start does before it serves, and what `--check-config` and a reload do: throws whatever keeps the proxy from starting, as far
  /// as that is known without its members and its ports. It creates no files.
  package static func checked(_ settings: ProxySettings, standby: StandbyTLS? = nil) throws
    -> ProxyConfiguration
  {
    if settings.forwardsPages, !settings.isTCP, let problem = HTTPServer.tooFewDescriptors() {
      throw ProxyFailure(problem)
    }
    let made = try ProxyConfiguration(settings, standby: standby)
    if let url = made.metricsURLs.first(where: { own in
      own.portNumber != 0 && made.listenURLs.contains { $0.authority == own.authority }
    }) {
      throw ProxyFailure(
        "\(url.authority) is the address for both clients and metrics; choose another one for the metrics")
    }
    try made.checkEndpoints()
    _ = try made.serverTLS(.silent, isTrial: true)
    _ = try UpstreamTLS(made.upstream, made.settings.features, .silent)
    if case .query(.clientRecords(_, let tls?)) = made.source.seeds, !tls.trustedCAFile.isEmpty {
      _ = try TLSContext(.client, tls)
    }
    if settings.features.hasTenants { _ = try TenantsFile.read(settings.features.tenantsFile) }
    _ = try SpanExporter.collector(in: settings.clientPorts.tracing)
    _ = try InitialPeers(made.source, seed: 1, isTrial: true, .silent)
    return made
  }

  /// The directory without which a start fails.
  package var neededDirectory: String? {
    source.savesPeers ? source.directory : settings.features.mirror.isOn ? pipeline.mirrorDirectory : nil
  }

  private func checkEndpoints() throws {
    guard let listed = try source.listedEndpoints()?.map(\.url) else { return }
    if !settings.compatibility.syncsEndpoints,
      listed.allSatisfy({ url in listenURLs.contains { $0.isReached(by: url) } })
    {
      throw ProxyFailure(
        "--endpoints names \(listed[0].authority), where the proxy itself would listen; choose another --listen-addr"
      )
    }
    if settings.isTCP { try checkHosts(of: listed) }
  }

  /// Checks the first endpoints of a TCP proxy as etcd 3.4's gateway does, and with its texts. Blocks during the lookups.
  func checkHosts(of urls: [EndpointURL]) throws {
    let own: [SocketAddress] = listenAddresses
    var missing: [String] = []
    for url in urls {
      let found: Resolver.Addresses = Resolver.resolveNow(url.host, port: url.portNumber ?? 0)
      if case .failure(let failure) = found, !failure.isTemporary { missing.append(url.host) }
      if let loop = (try? found.get())?.first(where: { address in own.contains { $0.leads(to: address) } }) {
        throw ProxyFailure(
          "SRV or endpoint (\(url.authority)->\(loop)) should not resolve to the gateway listen addr (\(settings.listenAddresses[0]))"
        )
      }
    }
    // One missing host in DNS must not keep the others from serving. In `--endpoints` it is a typing error.
    if let host = missing.first, missing.count == urls.count || !settings.endpoints.isEmpty {
      throw ProxyFailure("failed to resolve endpoint host: \(host)")
    }
  }

  /// Where a TCP proxy listens.
  var listenAddresses: [SocketAddress] {
    listenURLs.compactMap { SocketAddress(literal: $0.host, port: $0.portNumber ?? 0) }
  }

  /// Nil if no port uses TLS, or a standby's gate provides it. Unless it is a trial, it may generate a key pair.
  func serverTLS(_ log: Log, isTrial: Bool = false) throws -> TLSContext? {
    guard standby?.clients == nil else { return nil }
    let port: PortTLS = portTLS(isTrial: isTrial)
    let urls: [EndpointURL] = try settings.listenURLs()
    guard settings.hasOptionalClientCertificates, (urls + metricsURLs).contains(where: \.scheme.isSecure),
      var own = try port.settings(for: urls, forClientsToo: false)
    else { return try port.clientContext(urls, metrics: metricsURLs, log) }
    own.isClientCertificateOptional = true
    return try TLSContext.logged(.server, own, log)
  }

  private func portTLS(isTrial: Bool) -> PortTLS {
    // The data directory may have belonged to Go's HTTP proxy or its gRPC proxy.
    let hasOlderPair: Bool = (try? localDisk.value.exists(settings.dataDirectory + "/clientCerts")) == true
    let folder: String =
      settings.compatibility.pairFolder ?? (hasOlderPair ? "/clientCerts" : "/fixtures/proxy")
    return PortTLS(
      settings.clientTLS, settings.tls, directory: settings.dataDirectory + folder, isTrial: isTrial)
  }

  package var certificates: [CertificateUse] {
    let port: PortTLS = portTLS(isTrial: true)
    var serving: TLSSettings = port.generatesPair ? SelfSigned.files(in: port.directory) : port.files.serving
    serving.trustedCAFile = port.files.trustedCAFile
    return [
      CertificateUse(.servingClients, serving, CertificateFlag("--cert-file")),
      CertificateUse(.callingMembers, settings.memberTLS.outgoing, wording.memberCertificate),
      CertificateUse(.callingPeers, settings.peerTLS.outgoing, wording.peerCertificate),
    ]
  }

  /// Go listens on the first address of a name.
  private static func bindable(_ url: EndpointURL) throws -> EndpointURL {
    if url.scheme.isUnix || url.hasAddress { return url }
    guard let first = Resolver.addressesNow(of: url.host, port: url.portNumber ?? 0).first else {
      throw ProxyFailure("failed to resolve listen host: \(url.host)")
    }
    return EndpointURL(scheme: url.scheme, host: first.host, port: url.port)
  }

  /// The line that a proxy logs when it begins to serve.
  ///
  /// - Parameter mirror: what the mirror holds, if there is one.
  func summary(_ members: UpstreamMembers, mirror: String? = nil) -> String {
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
    if let mirror { parts.append(mirror) }
    if pipeline.hasConsole, !isTCP, let url = listenURLs.first(where: { !$0.scheme.isUnix }) {
      parts.append(
        "console at \(EndpointURL(scheme: url.scheme, host: url.isWildcard ? "localhost" : url.host, port: url.port).text)/"
      )
    }
    return "ready: " + parts.joined(separator: "; ")
  }
}
