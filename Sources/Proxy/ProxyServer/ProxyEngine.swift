import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdLifecycle
import EtcdMirror
import EtcdMirroring
import EtcdPipeline
import EtcdTLS
import EtcdTelemetry
import EtcdTenancy
import EtcdTracing
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// A running proxy: the ports for its clients, and the pipeline that their requests pass.
final class ProxyEngine: ReloadableProxy {
  let server: DownstreamServer
  let pipeline: RequestPipeline
  private var accessLog: AccessLog?
  /// Only on the main thread of a proxy with tracing.
  let exporter: SpanExporter?
  /// Only with the plain HTTP proxy.
  private var threads: ProxyThreads?

  private let loop: EventLoop
  let members: UpstreamMembers
  private(set) var configuration: ProxyConfiguration
  /// Nil on the further threads.
  let source: EndpointSource?
  private let tls: TLSContext?
  private var retryTimer: Timer?
  private var isServing: Bool = false
  private let log: Log

  /// - Parameter main: what a further thread gets from the main one.
  init(
    _ loop: EventLoop, _ configuration: ProxyConfiguration, main: ProxyThread.Start? = nil, seed: UInt64,
    log: Log
  ) throws {
    (self.loop, self.configuration, self.log) = (loop, configuration, log)
    let (ports, features) = (configuration.ports, configuration.pipeline.features)
    // What clients share takes one thread, so the others then only carry the bytes.
    let ioThreads: IOThreads? = features.handlesCalls ? IOThreads(loop, count: ports.threads.forProxy) : nil
    let loopCount: Int = features.handlesCalls ? 1 : ports.threads.forProxy
    // A request over HTTP/1.1 has a connection on either side.
    let http = HTTPServer(
      loop, clients: ports, log: configuration.wording.portsPackage.map(log.named) ?? log,
      checksClientAddress: configuration.settings.clientTLS.requiresClientCertificate,
      descriptorsPerConnection: configuration.pipeline.forwardsPages ? 2 : 1, share: loopCount,
      limits: main?.limits,
      ioThreads: ioThreads)
    // The main thread logs what there is to say about the certificates and the members.
    let mainLog: Log = main == nil ? log : .silent
    tls = try configuration.serverTLS(mainLog)
    http.clientGate = configuration.standby?.clients?.gate
    members = UpstreamMembers(
      loop, configuration.upstream, tls: try UpstreamTLS(configuration.upstream, features, mainLog),
      via: main?.via ?? ViaMark(), ioThreads: ioThreads, connectionLimit: http.connectionLimit, seed: seed,
      log: mainLog)
    (http.isFed, members.history.isFollower, members.askForProbe) = (
      main != nil, main != nil, main?.askForProbe
    )
    source = main == nil ? try EndpointSource(configuration.source, members, seed: seed) : nil
    var settings: PipelineSettings = configuration.pipeline
    if BridgeChannel.toParent != nil { settings.mirrorDirectory = nil }
    pipeline = try RequestPipeline(members, settings, seed: seed, log: log)
    accessLog = try AccessLog.open(ports, loop, log)
    exporter = main == nil ? try SpanExporter(ports.tracing, log: log) : nil
    server = DownstreamServer(loop, http)
    pipeline.pages.metrics.add { [unowned self] in
      pipeline.sources.forwarder.appendMetrics(to: &$0, clientCount: server.http.connectionCount)
    }
    loop.onTurnEnd = { [unowned self] in flush() }
    if let exporter { pipeline.pages.metrics.add(exporter.queue.appendMetrics) }
    if let queue = main?.spans ?? exporter?.queue {
      pipeline.traces = ProxyTraces(
        Tracer(queue, samplesPerMillion: ports.tracing.samplesPerMillion), loop)
    }
    recordRequests()
    if configuration.pipeline.hasOwnHealth {
      pipeline.pages.metricsPort.extendMetrics = MemberMetrics(members).reply
    }
    if main == nil, loopCount > 1 { threads = ProxyThreads(self, count: loopCount, seed: seed, log: log) }
  }

  var metrics: MetricsPage? { pipeline.pages.metrics }
  var servesDuringOutage: Bool { pipeline.sources.health.servesDuringOutage }
  func checkCluster(_ done: @escaping (String?) -> Void) { pipeline.sources.health.checkCluster(done) }

  /// Passes each finished request to the access log and to tracing.
  private func recordRequests() {
    guard let traces = pipeline.traces else {
      return server.http.onRequestEnd = accessLog?.record
    }
    server.http.onRequestEnd = { [accessLog] in
      accessLog?.record($0, from: $1, certificateName: $2)
      traces.end($0)
    }
  }

  // MARK: Start

  /// Binds the ports once the source has had its first attempt.
  func prepare(_ done: @escaping ((any Error)?) -> Void) {
    source?.start { [self] failure in
      if let failure { return done(failure) }
      do { if configuration.settings.compatibility.bindsEarly { try listen() } } catch { return done(error) }
      recoverOrdering { [self] in
        do { if !configuration.settings.compatibility.bindsEarly { try listen() } } catch { return done(error) }
        done(nil)
      }
    }
  }

  func listen() throws(ListenError) {
    let (clients, metrics) = (server.makeContext(pipeline), server.makeContext(pipeline.pages.metricsPort))
    configurePorts()
    for url in configuration.listenURLs { try server.http.listen(url, context: clients, tls: tls) }
    for url in configuration.metricsURLs {
      try server.http.listen(url, context: metrics, tls: tls, isReserved: true)
    }
    if source != nil { log(configuration.wording.linesAtListening) }
  }

  private func configurePorts() {
    let ports: ClientPortSettings = configuration.ports
    for context in server.contexts {
      context.maxConcurrentStreams =
        [0, .max].contains(ports.maxConcurrentStreams)
        ? Limits.HTTP2.concurrentStreams : ports.maxConcurrentStreams
      context.pingPolicy = PingPolicy(minTime: ports.keepAliveMinTime)
      context.keepalive = Keepalive(interval: ports.keepAliveInterval, timeout: ports.keepAliveTimeout)
      context.setDate(unixSeconds: loop.wallSeconds)
    }
  }

  /// Reads the cluster's revision if reads are ordered, so that no reply is older than one from before a restart. Then calls `done`.
  private func recoverOrdering(isRefused: Bool = false, _ done: @escaping () -> Void) {
    let link = pipeline.sources.link
    guard link.order.isEnforced else { return done() }
    log(.info, "waiting for linearized read from cluster to recover ordering")
    let finish: (Result<Bytes, RPCStatus>) -> Void = { [self] result in
      switch result {
      case .success(let reply):
        link.order.saw(reply.withSpan(ReplyHeader.revision) ?? 0)
        done()
      case .failure(let status) where status.isLackOfRights && !isRefused:
        recoverOrdering(isRefused: true, done)
      case .failure(let status):
        log(.warning, "ordering recovery failed, retrying in 1s", LogField("error", status.message))
        retryTimer = Timer(loop, after: .seconds(1)) { [self] in recoverOrdering(done) }
      }
    }
    let timeout: TimeSpan = Limits.GRPCProxy.connectWaitTime
    if isRefused {
      // An empty transaction needs no permission. It is the second choice, because Go members answer it from their local state.
      link.client.callOnce("/etcdserverpb.KV/Txn", TxnRequest(), timeout: timeout, finish)
    } else {
      link.client.callOnce("/etcdserverpb.KV/Range", RangeRequest(probing: "_".bytes), timeout: timeout, finish)
    }
  }

  /// Accepts clients from now on.
  func start() {
    isServing = true
    server.start { [unowned self] contexts in
      for context in contexts { context.setDate(unixSeconds: loop.wallSeconds) }
      pipeline.tick(at: loop.now)
    }
    pipeline.sources.start()
    guard source != nil else { return }
    log(configuration.wording.linesAtStart)
    log(
      .notice,
      configuration.summary(
        members, mirror: pipeline.sources.mirrorHost.map { "the mirror has " + $0.contents }))
  }

  /// Sends what this turn produced. Bytes for one side may make the other side produce more, so it takes several rounds.
  private func flush() {
    if isServing { pipeline.sources.endTurn() }
    server.http.flush()
    var rounds = 0
    while rounds < 8, members.flush() {
      server.http.flush()
      rounds += 1
    }
    // The rest belongs to the next turn, which must then come.
    if members.hasOutput { loop.post {} }
  }

  // MARK: Reload

  func reload(_ new: ProxyConfiguration, _ done: @escaping () -> Void) throws {
    // Only these two steps can fail after the check, so they come first.
    try new.source.recordMode()
    try openAccessLog(new.ports)
    apply(new, limits: nil)
    try source?.reconfigure(new.source)
    guard let threads else { return done() }
    threads.perform(
      { [limits = server.http.clientLimits] engine, report in
        do { try engine.openAccessLog(new.ports) } catch {
          engine.log(.warning, "a thread of the proxy keeps the previous access log: \(error)")
        }
        engine.apply(new, limits: limits)
        report()
      }, then: done)
  }

  private func apply(_ new: ProxyConfiguration, limits: ClientLimits?) {
    configuration = new
    server.http.reconfigure(new.ports, limits: limits)
    configurePorts()
    pipeline.reconfigure(new.pipeline)
    members.reconfigure(new.upstream)
  }

  private func openAccessLog(_ new: ClientPortSettings) throws {
    let ports: ClientPortSettings = configuration.ports
    guard (new.accessLog, new.accessLogFormat) != (ports.accessLog, ports.accessLogFormat) else { return }
    exchange(&accessLog, with: try AccessLog.open(new, loop, log))?.close()
    recordRequests()
  }

  func allowReloadOfTenants(_ live: LiveConfiguration) {
    guard let tenants = pipeline.sources.tenants else { return }
    let path: String = configuration.pipeline.features.tenantsFile
    live.alsoReload("tenants", read: { try TenantsFile.read(path) }, apply: tenants.adopt)
  }

  func reopenLogs() {
    accessLog?.reopen()
    threads?.post { $0?.reopenLogs() }
  }

  // MARK: End

  /// First the proxy gives back what others wait for. Then it ends the requests without an end of their own, so that clients send them
  /// elsewhere, and finishes the others.
  func drain(isHandover: Bool = false, _ done: @escaping () -> Void) {
    pipeline.sources.drain(isHandover: isHandover) { [self] in
      var left = threads == nil ? 1 : 2
      let oneIsDone = {
        left -= 1
        if left == 0 { done() }
      }
      server.drain(oneIsDone)
      threads?.perform({ $0.drain($1) }, then: oneIsDone)
    }
  }

  func close() {
    threads?.stop()
    server.http.close()
    pipeline.sources.close()
    source?.close()
    accessLog?.close()
    exporter?.close()
  }
}
