import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdLifecycle
import EtcdPipeline
import EtcdTLS
import EtcdTelemetry
import EtcdTenancy
import EtcdTransport
import EtcdUpstream

/// Runs `etcd grpc-proxy start` until a signal. As etcd 3.4: etcdmain/grpc_proxy.go, startGRPCProxy.
///
/// - Parameters:
///   - seed: for the random waits between connection attempts.
///   - complain: prints why the proxy cannot start.
package func runGRPCProxy(
  _ settings: GRPCProxySettings, _ configuration: LiveConfiguration, log: Log, seed: UInt64,
  complain: (String) -> Void
) -> ProgramEnd {
  runProgram(configuration, CertificateUses(settings), log: log, complain: complain) { loop in
    let command = try GRPCProxyCommand(loop, settings, seed: seed, log: log)
    configuration.allowReload(of: GRPCProxyCommand.reloadableFlags, command.reload)
    command.engine.allowReload(ofTenantsFile: settings.features.tenantsFile, configuration)
    return command
  }
}

/// For `--check-config`. Throws the reason why the gRPC proxy would not start, or returns the URLs that it would bind.
package func checkGRPCProxy(_ settings: GRPCProxySettings) throws -> [EndpointURL] {
  try GRPCProxyCommand.check(settings)
}

/// The engine as `etcd grpc-proxy` wants it: its settings or DNS name the members, and it listens at once.
final class GRPCProxyCommand: EngineCommand {
  let engine: ProxyEngine
  private var settings: GRPCProxySettings
  private let source: GRPCProxyMembers
  private let url: EndpointURL
  private let seed: UInt64
  private let log: Log

  init(_ loop: EventLoop, _ settings: GRPCProxySettings, seed: UInt64, log: Log) throws {
    self.settings = settings
    self.log = log
    self.seed = seed
    source = try GRPCProxyMembers(settings, loop, log: log)
    // Clients share watches, leases and replies, so one thread knows them. The others carry the bytes.
    let ioThreads = IOThreads(loop, count: settings.clientPorts.threads.forProxy)
    let http = HTTPServer(
      loop, clients: settings.clientPorts, log: log, descriptorsPerConnection: settings.forwardsPages ? 2 : 1,
      ioThreads: ioThreads)
    let members = try source.connect(
      loop, ioThreads: ioThreads, connectionLimit: http.connectionLimit, seed: seed)
    url = try Self.listenURL(settings.listenAddress, isSecure: settings.listensSecurely)
    var pipeline = Self.pipeline(settings, listening: url)
    pipeline.profiles = Self.profiles(loop, settings, log: log)
    engine = try ProxyEngine(http, members, pipeline, settings.clientPorts, seed: seed, log: log)
    engine.pipeline.pages.metricsPort.extendMetrics = MemberMetrics(members, source).reply
    try listen(at: url)
  }

  private static func pipeline(_ settings: GRPCProxySettings, listening url: EndpointURL) -> PipelineSettings {
    var access = Settings.defaults
    access.hostWhitelist = settings.hostWhitelist
    let sendBytes = settings.maxSendBytes > 0 ? settings.maxSendBytes : Limits.Client.sendBytes
    // The default is that of Go's proxy, which serves only gRPC.
    let limits = MessageLimits(
      grpcRequest: sendBytes,
      jsonRequest: sendBytes == GRPCProxySettings.defaultSendBytes ? Limits.HTTPProxy.messageBytes : sendBytes,
      reply: settings.maxReceiveBytes > 0 ? settings.maxReceiveBytes : Limits.Client.receiveBytes)
    let address = settings.advertiseClientURL
    let configured = ["", GRPCProxySettings.defaultAdvertisedURL].contains(address) ? [] : [address]
    var pipeline = PipelineSettings(
      settings.features, limits: limits, access: AccessControl(access),
      advertised: AdvertisedURLs(address: address, configured: configured, listening: [url]),
      hasConsole: settings.clientPorts.enableConsole, mirrorDirectory: settings.dataDirectory + "/mirror")
    (pipeline.forwardsPages, pipeline.hasOwnHealth) = (settings.forwardsPages, true)
    if !settings.resolverPrefix.isEmpty {
      pipeline.registration = (settings.resolverPrefix, settings.resolverTTLSeconds)
    }
    return pipeline
  }

  // MARK: Ports

  /// As etcd 3.4: etcdmain/grpc_proxy.go, mustHTTPListener: profiles are on the clients' port, not on that of `--metrics-addr`.
  private static func profiles(_ loop: EventLoop, _ settings: GRPCProxySettings, log: Log) -> Pages? {
    guard settings.enableProfiling else { return nil }
    var table = PageTable()
    ProfilePages(loop).install(in: &table)
    log(.info, "gRPC proxy enabled pprof", LogField("path", "/debug/pprof"))
    return Pages(table, access: nil, log: log)
  }

  private func listen(at clientURL: EndpointURL) throws {
    let tls = try settings.listensSecurely ? TLSContext(.server, Self.listenTLS(settings)) : nil
    tls?.onReloadFailure = { [log] error in
      log(.warning, "the changed key pair cannot be used, the former stays in use: \(error)")
    }
    tls?.logTrustChanges(to: log)
    let server = engine.server
    let context = server.makeContext(engine.pipeline)
    configure(context)
    try server.http.listen(clientURL, context: context, tls: tls)
    log(.info, "listening for gRPC proxy client requests", LogField("address", settings.listenAddress))
    guard let url = try Self.metricsURL(settings) else { return }
    try server.http.listen(
      url, context: server.makeContext(engine.pipeline.pages.metricsPort), tls: tls, isReserved: true)
    log(.info, "gRPC proxy listening for metrics", LogField("address", url.text))
  }

  private static func listenTLS(_ settings: GRPCProxySettings) throws -> TLSSettings {
    var tls = TLSSettings(
      certFile: settings.clientTLS.certificateFile, keyFile: settings.clientTLS.keyFile,
      trustedCAFile: settings.clientTLS.trustedCAFile)
    if tls.isEmpty, settings.clientTLS.isAutomatic {
      let host = splitHostPort(settings.listenAddress)?.host ?? "127.0.0.1"
      tls = try SelfSigned.settings(
        in: settings.dataDirectory + "/fixtures/proxy", hosts: [host], forClientsToo: false,
        years: settings.selfSignedYears)
    }
    tls.trustedCAFile = settings.clientTLS.trustedCAFile
    tls.crlFile = settings.clientTLS.revocationFile
    tls.cipherSuites = settings.cipherSuites
    if settings.tlsMinVersion == "TLS1.3" { tls.minVersion = .tls13 }
    if settings.tlsMaxVersion == "TLS1.2" { tls.maxVersion = .tls12 }
    return tls
  }

  private static func listenURL(_ address: String, isSecure: Bool) throws -> EndpointURL {
    guard let (host, text) = splitHostPort(address), let port = UInt16(text) else {
      throw ProxyFailure("failed to validate listen address: \(address)")
    }
    guard let first = Resolver.addressesNow(of: host, port: port).first else {
      throw ProxyFailure("failed to resolve listen host: \(host)")
    }
    return EndpointURL(scheme: isSecure ? .https : .http, host: first.host, port: text)
  }

  private static func metricsURL(_ settings: GRPCProxySettings) throws -> EndpointURL? {
    guard !settings.metricsURL.isEmpty else { return nil }
    let url: EndpointURL
    do { url = try EndpointURL(parsing: settings.metricsURL) } catch {
      throw ProxyFailure("cannot parse \(goQuoted(settings.metricsURL)): \(error)")
    }
    if url.scheme.isSecure, !settings.listensSecurely {
      throw ProxyFailure(
        "--metrics-addr \(settings.metricsURL) needs --cert-file and --key-file, or --auto-tls")
    }
    return url
  }

  private func configure(_ context: ServerContext) {
    let (streams, keepAlives) = (settings.maxConcurrentStreams, settings.keepAlives)
    context.maxConcurrentStreams = streams == .max || streams == 0 ? Limits.HTTP2.concurrentStreams : streams
    context.pingPolicy = PingPolicy(minTime: keepAlives.clientMinTime)
    context.keepalive = Keepalive(interval: keepAlives.clientInterval, timeout: keepAlives.clientTimeout)
  }

  // MARK: Start and reload

  /// Throws what a start would throw, and returns the URLs that it would bind. Creates no files.
  static func check(_ settings: GRPCProxySettings) throws -> [EndpointURL] {
    try GRPCProxyMembers.check(settings)
    if settings.features.hasTenants { _ = try TenantsFile.read(settings.features.tenantsFile) }
    let generatesPair = settings.clientTLS.isAutomatic && settings.clientTLS.isEmpty
    if settings.listensSecurely, !generatesPair { _ = try TLSContext(.server, listenTLS(settings)) }
    if generatesPair || settings.features.mirror.isOn,
      let problem = StartChecks.obstacle(toWritingIn: settings.dataDirectory)
    {
      throw ProxyFailure(problem)
    }
    return try [listenURL(settings.listenAddress, isSecure: settings.listensSecurely), metricsURL(settings)]
      .compactMap(\.self)
  }

  func prepare(_ done: @escaping ((any Error)?) -> Void) { engine.recoverOrdering { done(nil) } }

  func start() {
    engine.start()
    log(.info, "started gRPC proxy", LogField("address", settings.listenAddress))
  }

  static let reloadableFlags: Set<String> = ProxyEngine.reloadableFlags.union([
    "readonly", "endpoints", "endpoint-weights", "nearest-first", "endpoints-auto-sync-interval",
    "max-send-bytes", "max-recv-bytes",
    "dial-keepalive-time", "dial-keepalive-timeout", "permit-without-stream", "drain-timeout", "drain-delay",
  ])

  func reload(_ new: GRPCProxySettings, _ done: () -> Void) throws {
    try engine.openAccessLog(new.clientPorts)
    settings = new
    engine.server.http.reconfigure(new.clientPorts)
    engine.server.contexts.prefix(1).forEach(configure)
    engine.pipeline.reconfigure(Self.pipeline(new, listening: url))
    source.reconfigure(new, engine.members, seed: seed)
    done()
  }
}
