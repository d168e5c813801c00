import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdMirror
import EtcdPipeline
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// A running proxy: the ports for its clients, and the pipeline that their requests pass. `etcd --proxy` and `etcd grpc-proxy` are two
/// command lines of it.
final class ProxyEngine: ProxyProgram {
  let server: DownstreamServer
  let pipeline: RequestPipeline
  let accessLog: AccessLog?
  /// Why the proxy ended by itself.
  private(set) var failure: (any Error)?
  /// Only with the plain HTTP proxy.
  var threads: ProxyThreads?
  /// Only with the gRPC proxy. It follows the members in DNS, or in their own list.
  var memberSource: GRPCProxyMembers?
  private let loop: EventLoop
  private let members: UpstreamMembers
  private let forwardsPages: Bool
  private var retryTimer: Timer?
  private var isServing: Bool = false
  private let log: Log

  init(
    _ http: HTTPServer, _ members: UpstreamMembers, _ settings: PipelineSettings, _ ports: ClientPortSettings,
    seed: UInt64, log: Log
  ) throws {
    (loop, self.members, forwardsPages, self.log) = (members.loop, members, settings.forwardsPages, log)
    pipeline = try RequestPipeline(members, settings, seed: seed, log: log)
    accessLog = try AccessLog.open(ports, loop, log)
    http.onRequestEnd = accessLog?.record
    server = DownstreamServer(loop, http)
    pipeline.pages.metrics.add { [unowned self] in
      pipeline.sources.forwarder.appendMetrics(to: &$0, clientCount: server.http.connectionCount)
    }
    loop.onTurnEnd = { [unowned self] in flush() }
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
      // As in Go, replies of the gRPC proxy's own pages go without a date.
      if forwardsPages { for context in contexts { setDate(context) } }
      pipeline.tick(at: loop.now)
    }
    pipeline.sources.start()
    // The main thread speaks for the program.
    if server.http.isFed { return }
    Notify.ready()
    ProgramPages.releaseAfterStart(loop)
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

  // MARK: End

  /// The proxy cannot go on.
  func fail(_ error: any Error) {
    failure = error
    loop.stop()
  }

  /// First the proxy gives back what others wait for. Then it ends the requests without an end of their own, so that clients send them
  /// elsewhere, and finishes the others.
  func drain(_ done: @escaping () -> Void) {
    pipeline.sources.drain { [self] in
      var left = threads == nil ? 1 : 2
      let oneIsDone = {
        left -= 1
        if left == 0 { done() }
      }
      server.drain(oneIsDone)
      threads?.drain(oneIsDone)
    }
  }

  func close() {
    threads?.stop()
    server.http.close()
    pipeline.sources.close()
  }
}
