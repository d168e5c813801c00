import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdPipeline
import EtcdTelemetry
import EtcdTracing
import EtcdTransport
import EtcdUpstream

/// The engine as `etcd --proxy` wants it: it learns the members from their peer ports, and then listens.
final class HTTPProxy: EngineCommand {
  let engine: ProxyEngine
  private var settings: Settings
  let members: UpstreamMembers
  private let seed: UInt64
  private let log: Log

  /// - Parameter threadCount: what clients share takes one thread, so several forward only calls that pass as they come.
  convenience init(
    _ loop: EventLoop, _ settings: Settings, peers: InitialPeers, tls: UpstreamTLS, seed: UInt64, log: Log,
    threadCount: Int = 1
  ) throws {
    let sharesCalls = settings.proxyFeatures.handlesCalls
    let ioThreads = sharesCalls ? IOThreads(loop, count: threadCount) : nil
    let threadCount = sharesCalls ? 1 : threadCount
    let http = Self.server(loop, settings, share: threadCount, ioThreads: ioThreads, log)
    let members = UpstreamMembers(
      loop, settings, peers: peers, tls: tls,
      preference: EndpointPreference(settings.proxyFeatures.preference, seed: seed),
      standing: sharesCalls ? StandingConnections(settings.proxyFeatures) : nil,
      connectionLimit: http.connectionLimit, log: log)
    try self.init(loop, settings, http, members, seed: seed, log: log)
    guard threadCount > 1 else { return }
    let threads = ProxyThreads(
      loop, count: threadCount, members, http, engine.pipeline.pages.metrics, settings,
      spans: engine.exporter?.queue, seed: seed, log: log)
    engine.threads = threads
    members.onChange = { endpoints in threads.post { $0?.members.install(endpoints) } }
    members.history.onDecision = { decision in threads.post { $0?.members.history.adopt(decision) } }
    members.history.onDecision?(members.history.decision)
  }

  /// For another thread of the same proxy.
  convenience init(_ loop: EventLoop, _ start: ProxyThread.Start) throws {
    let settings = start.settings
    let http = Self.server(loop, settings, share: start.threadCount, limits: start.limits, start.log)
    http.isFed = true
    // The main thread has logged what there is to say about the certificates and the members.
    let tls = try UpstreamTLS(settings, .silent)
    let members = UpstreamMembers(
      loop, settings, peers: nil, tls: tls, via: start.via,
      preference: EndpointPreference(settings.proxyFeatures.preference, seed: start.seed),
      connectionLimit: http.connectionLimit, log: .silent)
    members.askForProbe = start.askForProbe
    members.history.isFollower = true
    try self.init(loop, settings, http, members, spans: start.spans, seed: start.seed, log: start.log)
    try listen()
    engine.start()
  }

  private static func server(
    _ loop: EventLoop, _ settings: Settings, share: Int, limits: ClientLimits? = nil,
    ioThreads: IOThreads? = nil, _ log: Log
  ) -> HTTPServer {
    // A request over HTTP/1.1 has a connection on either side.
    HTTPServer(
      loop, clients: settings.clientPorts, log: log.named("embed"),
      checksClientAddress: settings.clientTLS.requiresClientCertificate, descriptorsPerConnection: 2,
      share: share, limits: limits, ioThreads: ioThreads)
  }

  private init(
    _ loop: EventLoop, _ settings: Settings, _ http: HTTPServer, _ members: UpstreamMembers,
    spans: SpanQueue? = nil, seed: UInt64, log: Log
  ) throws {
    self.settings = settings
    self.members = members
    (self.seed, self.log) = (seed, log)
    engine = try ProxyEngine(
      http, members, Self.pipeline(settings), settings.clientPorts, spans: spans, seed: seed, log: log)
  }

  private static func pipeline(_ settings: Settings) -> PipelineSettings {
    var features = settings.proxyFeatures
    if settings.proxy == "readonly" { features.isReadOnly = true }
    let requestBytes =
      settings.origin(of: "max-request-bytes") == .byDefault
      ? Limits.HTTPProxy.messageBytes : settings.maxRequestBytes + Limits.Request.grpcOverheadBytes
    let advertised: [EndpointURL] =
      switch settings.origin(of: "advertise-client-urls") {
      case .byDefault, .derived: []
      default: settings.advertiseClientURLs
      }
    return PipelineSettings(
      features,
      limits: MessageLimits(
        grpcRequest: requestBytes, jsonRequest: requestBytes, reply: Limits.Client.receiveBytes),
      access: AccessControl(settings),
      advertised: AdvertisedURLs(configured: advertised.map(\.text), listening: settings.listenClientURLs),
      hasConsole: settings.clientPorts.enableConsole, mirrorDirectory: settings.dataDirectory + "/proxy/mirror")
  }

  /// Binds the ports after the first attempt to get the list of members.
  func prepare(_ done: @escaping ((any Error)?) -> Void) {
    members.start { [self] in
      engine.recoverOrdering { [self] in
        do throws(ListenError) { try listen() } catch { return done(error) }
        done(nil)
      }
    }
  }

  func start() {
    engine.start()
    for url in settings.listenClientURLs {
      log(
        .info, "v2 proxy started listening on client requests on \(goQuoted(url.text))",
        zap: ZapLine(.info, "v2 proxy started listening on client requests", LogField("host", url.text)))
    }
  }

  // MARK: Reload

  static let reloadableFlags: Set<String> = ProxyEngine.reloadableFlags.union([
    "proxy", "initial-cluster", "proxy-endpoint-weights", "proxy-nearest-first", "max-request-bytes",
    "proxy-failure-wait", "proxy-refresh-interval", "proxy-dial-timeout", "proxy-read-timeout",
    "proxy-write-timeout",
    "proxy-drain-timeout", "proxy-drain-delay",
  ])

  func reload(_ new: Settings, _ done: @escaping () -> Void) throws {
    try engine.openAccessLog(new.clientPorts)
    apply(new, limits: nil)
    guard let threads = engine.threads else { return done() }
    threads.perform(
      { [limits = engine.server.http.clientLimits] proxy, report in
        do { try proxy.engine.openAccessLog(new.clientPorts) } catch {
          proxy.log(.warning, "a thread of the proxy keeps the previous access log: \(error)")
        }
        proxy.apply(new, limits: limits)
        report()
      }, then: done)
  }

  private func apply(_ new: Settings, limits: ClientLimits?) {
    settings = new
    engine.server.http.reconfigure(new.clientPorts, limits: limits)
    engine.server.contexts.forEach(configure)
    engine.pipeline.reconfigure(Self.pipeline(new))
    members.reconfigure(new, seed: seed)
  }

  // MARK: Ports

  private func listen() throws(ListenError) {
    let context = makeContext(engine.pipeline)
    for url in settings.listenClientURLs {
      try engine.server.http.listen(url, context: context, tls: members.tls.downstream)
    }
    let metricsContext = makeContext(engine.pipeline.pages.metricsPort)
    for url in settings.listenMetricsURLs {
      try engine.server.http.listen(url, context: metricsContext, tls: members.tls.downstream, isReserved: true)
    }
  }

  private func makeContext(_ handler: any ExchangeHandler) -> ServerContext {
    let context = engine.server.makeContext(handler)
    configure(context)
    engine.setDate(context)
    return context
  }

  private func configure(_ context: ServerContext) {
    context.maxConcurrentStreams = min(settings.maxConcurrentStreams, Limits.HTTP2.concurrentStreams)
    context.pingPolicy = PingPolicy(minTime: settings.keepAliveMinTime)
    context.keepalive = Keepalive(interval: settings.keepAliveInterval, timeout: settings.keepAliveTimeout)
  }
}
