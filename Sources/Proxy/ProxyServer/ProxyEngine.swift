import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdLifecycle
import EtcdMirror
import EtcdPipeline
import EtcdTelemetry
import EtcdTenancy
import EtcdTracing
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// A running proxy: the ports for its clients, and the pipeline that their requests pass. `etcd --proxy` and `etcd grpc-proxy` are two
/// command lines of it.
final class ProxyEngine {
  let server: DownstreamServer
  let pipeline: RequestPipeline
  private var accessLog: AccessLog?
  /// Only on the main thread of a proxy with tracing.
  let exporter: SpanExporter?
  /// Only with the plain HTTP proxy.
  var threads: ProxyThreads?

  private let loop: EventLoop
  let members: UpstreamMembers
  private var ports: ClientPortSettings
  private var retryTimer: Timer?
  private var isServing: Bool = false
  private let log: Log

  /// - Parameter spans: the queue of the main thread's exporter, for the other threads.
  init(
    _ http: HTTPServer, _ members: UpstreamMembers, _ settings: PipelineSettings, _ ports: ClientPortSettings,
    spans: SpanQueue? = nil, seed: UInt64, log: Log
  ) throws {
    (loop, self.members, self.log) = (members.loop, members, log)
    self.ports = ports
    var settings = settings
    if BridgeChannel.toParent != nil { settings.mirrorDirectory = nil }
    pipeline = try RequestPipeline(members, settings, seed: seed, log: log)
    accessLog = try AccessLog.open(ports, loop, log)
    exporter = spans == nil ? try SpanExporter(ports.tracing, log: log) : nil
    server = DownstreamServer(loop, http)
    pipeline.pages.metrics.add { [unowned self] in
      pipeline.sources.forwarder.appendMetrics(to: &$0, clientCount: server.http.connectionCount)
    }
    loop.onTurnEnd = { [unowned self] in flush() }
    if let exporter { pipeline.pages.metrics.add(exporter.queue.appendMetrics) }
    if let queue = spans ?? exporter?.queue {
      pipeline.traces = ProxyTraces(
        Tracer(queue, samplesPerMillion: ports.tracing.samplesPerMillion), loop)
    }
    recordRequests()
  }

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

  /// Reads the cluster's revision if reads are ordered, so that no reply is older than one from before a restart. Then calls `done`.
  func recoverOrdering(_ done: @escaping () -> Void) {
    let link = pipeline.sources.link
    guard link.order.isEnforced else { return done() }
    log(.info, "waiting for linearized read from cluster to recover ordering")
    link.client.callOnce(
      "/etcdserverpb.KV/Range", RangeRequest(key: "_".bytes, keysOnly: true),
      timeout: Limits.GRPCProxy.connectWaitTime
    ) { [self] result in
      switch result {
      case .success(let reply):
        link.order.saw(reply.withUnsafeBytes(ReplyHeader.revision) ?? 0)
        done()
      case .failure(let status):
        log(.warning, "ordering recovery failed, retrying in 1s", LogField("error", status.message))
        retryTimer = Timer(loop, after: .seconds(1)) { [self] in recoverOrdering(done) }
      }
    }
  }

  /// Accepts clients from now on.
  func start() {
    isServing = true
    server.start { [unowned self] contexts in
      for context in contexts { setDate(context) }
      pipeline.tick(at: loop.now)
    }
    pipeline.sources.start()
  }

  func setDate(_ context: ServerContext) { context.setDate(unixSeconds: loop.wallSeconds) }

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

  /// The flags that both command lines have, and that a reload applies.
  static let reloadableFlags: Set<String> = [
    "access-log", "access-log-format", "max-open-requests-per-client", "max-requests-per-second-per-client",
    "max-concurrent-streams", "grpc-keepalive-min-time", "grpc-keepalive-interval", "grpc-keepalive-timeout",
  ]

  /// The only step of a reload that can fail, so it comes first.
  func openAccessLog(_ new: ClientPortSettings) throws {
    guard (new.accessLog, new.accessLogFormat) != (ports.accessLog, ports.accessLogFormat) else { return }
    exchange(&accessLog, with: try AccessLog.open(new, loop, log))?.close()
    ports = new
    recordRequests()
  }

  func allowReload(ofTenantsFile path: String, _ configuration: LiveConfiguration) {
    guard let tenants = pipeline.sources.tenants else { return }
    configuration.alsoReload("tenants", read: { try TenantsFile.read(path) }, apply: tenants.adopt)
  }

  func reopenLogs() {
    accessLog?.reopen()
    threads?.post { $0?.engine.reopenLogs() }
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
      threads?.perform({ $0.engine.drain($1) }, then: oneIsDone)
    }
  }

  func close() {
    threads?.stop()
    server.http.close()
    pipeline.sources.close()
    accessLog?.close()
    exporter?.close()
  }
}

/// One of the two command lines of the engine.
protocol EngineCommand: ProxyProgram {
  var engine: ProxyEngine { get }
}

extension EngineCommand {
  var metrics: MetricsPage? { engine.pipeline.pages.metrics }
  var servesDuringOutage: Bool { engine.pipeline.sources.health.servesDuringOutage }
  func checkCluster(_ done: @escaping (String?) -> Void) { engine.pipeline.sources.health.checkCluster(done) }
  func drain(isHandover: Bool, _ done: @escaping () -> Void) { engine.drain(isHandover: isHandover, done) }
  func reopenLogs() { engine.reopenLogs() }
  func close() { engine.close() }
}
