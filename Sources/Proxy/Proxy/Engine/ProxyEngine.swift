import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdHTTP
import EtcdMirror
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// A running proxy: the ports for its clients, and the parts that their requests pass. `etcd --proxy` and `etcd grpc-proxy` are two
/// command lines of it.
///
/// A request passes these parts, as far as the settings want them. Each answers it or leaves it to the next:
///
/// 1. `ReadOnlyGate` refuses writes.
/// 2. `GRPCProxyDispatcher` handles calls that clients share, name spaces, owned keys and the mirror.
/// 3. `StatusPages` are the proxy's own pages.
/// 4. `MirroredV2Keys` answers reads of the v2 API from the mirror.
/// 5. `Forwarder` sends everything else to a member.
final class ProxyEngine: ProxyProgram {
  struct Parts {
    var calls: GRPCProxy?
    var forwarder: Forwarder
    /// Otherwise the forwarder gets only calls, `/version` and the requests of the console.
    var forwardsPages: Bool = true
    var isReadOnly = false
    /// The longest message that members accept.
    var messageLimit: Int
    /// `/health` is the proxy's own page. Otherwise a member answers it.
    var hasHealthPage = false
    var profiles: Pages?
    /// Follows the members in DNS, or in their own list.
    var memberSource: GRPCProxyMembers?
    var accessLog: AccessLog?
  }

  let server: DownstreamServer
  var accessLog: AccessLog? { parts.accessLog }
  /// Gets the requests of all clients.
  let firstPart: ProxyPart
  /// For a port that serves nothing else.
  let statusPages: StatusPages
  /// Why the proxy ended by itself.
  private(set) var failure: (any Error)?
  /// Only with the plain HTTP proxy.
  var threads: ProxyThreads?
  private let loop: EventLoop
  private let parts: Parts
  private let dispatcher: GRPCProxyDispatcher?
  private let mirroredV2: MirroredV2Keys?
  private var retryTimer: Timer?
  private var isServing = false
  private let log: Log

  init(_ loop: EventLoop, _ http: HTTPServer, _ parts: Parts, log: Log) {
    self.loop = loop
    self.parts = parts
    self.log = log
    http.onRequestEnd = parts.accessLog?.record
    server = DownstreamServer(loop, http)
    let metrics: MetricsPage = parts.forwarder.metricsPage
    if parts.forwardsPages {
      metrics.add { [unowned http, unowned forwarder = parts.forwarder] text in
        forwarder.metrics.append(to: &text, forwarder.members, clientCount: http.connectionCount)
      }
    }
    let history: UpstreamHistory = parts.forwarder.members.history
    metrics.add { history.appendMetrics(to: &$0) }
    let mirror = parts.calls?.mirror
    let hasHealthPage = parts.hasHealthPage || mirror != nil
    let health = hasHealthPage ? parts.calls.map { calls in { calls.checkHealth($0) } } : nil
    let mirrorAge: () -> UInt64? = { mirror?.knownAgeSeconds }
    let problem: () -> String? = { history.decision.problem }
    // The HTTP proxy reports a member's health, also with a mirror, unless that is serving through an outage.
    let askMember: (String, @escaping (String?) -> Void) -> Void = { query, done in
      if parts.hasHealthPage || mirror?.isServingStale == true { return done(nil) }
      MemberFetch.health(parts.forwarder.members, query: query, done)
    }
    statusPages = StatusPages(metrics, health: health, problem: problem, mirrorAge: mirrorAge)
    statusPages.askMember = askMember
    let mirroredV2 = mirror.flatMap { host in
      // Only with a mirror of all keys: prefixes are those of v3.
      host.mirror.options.coverage.isEverything && parts.forwardsPages
        && parts.calls?.features.isolatesNamespace != true
        ? MirroredV2Keys(host, parts.forwarder, log: log) : nil
    }
    self.mirroredV2 = mirroredV2
    let lastPart: ProxyPart = parts.forwardsPages ? parts.forwarder : ConsoleForwarding(parts.forwarder)
    dispatcher = parts.calls.map { calls in
      let pages: StatusPages = StatusPages(
        metrics, health: health, problem: problem, mirrorAge: mirrorAge, profiles: parts.profiles,
        next: mirroredV2 ?? lastPart)
      pages.askMember = askMember
      return GRPCProxyDispatcher(calls, parts, pages)
    }
    let handler: ProxyPart = dispatcher ?? parts.forwarder
    firstPart = parts.isReadOnly ? ReadOnlyGate(handler, parts, log: log) : handler
    loop.onTurnEnd = { [unowned self] in flush() }
    history.onReset = { [unowned self] in
      self.parts.calls?.dropState()
      self.mirroredV2?.host.dropState()
    }
  }

  // MARK: Start

  /// Reads the cluster's revision if reads are ordered, so that no reply is older than one from before a restart. Then calls `done`.
  func recoverOrdering(_ done: @escaping () -> Void) {
    guard let calls = parts.calls, calls.features.ordersReads else { return done() }
    log(.info, "waiting for linearized read from cluster to recover ordering")
    calls.client.callOnce(
      "/etcdserverpb.KV/Range", RangeRequest(key: "_".bytes, keysOnly: true),
      timeout: Limits.GRPCProxy.connectWaitTime
    ) { [self] result in
      switch result {
      case .success(let reply):
        calls.saw(reply.withUnsafeBytes(ReplyHeader.revision) ?? 0)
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
      if parts.forwardsPages { for context in contexts { setDate(context) } }
      parts.forwarder.tick(at: loop.now)
      dispatcher?.tick(now: loop.now)
    }
    parts.calls?.start()
    mirroredV2?.host.start()
    // The main thread speaks for the program.
    if server.http.isFed { return }
    Notify.ready()
    ProgramPages.releaseAfterStart(loop)
  }

  func setDate(_ context: ServerContext) { context.setDate(unixSeconds: loop.wallSeconds) }

  /// Sends what this turn produced. Bytes for one side may make the other side produce more, so it takes several rounds.
  private func flush() {
    if isServing {
      dispatcher?.endTurn()
      mirroredV2?.endTurn()
    }
    server.http.flush()
    let members: UpstreamMembers = parts.forwarder.members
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
    let drainClients: () -> Void = { [self] in
      parts.forwarder.endWaitingRequests()
      mirroredV2?.endWatches()
      var left = threads == nil ? 1 : 2
      let oneIsDone = {
        left -= 1
        if left == 0 { done() }
      }
      server.drain(oneIsDone)
      threads?.drain(oneIsDone)
      parts.calls?.endStreams()
    }
    if let calls = parts.calls { calls.leave(drainClients) } else { drainClients() }
  }

  func close() {
    threads?.stop()
    server.http.close()
    mirroredV2?.host.close()
    parts.calls?.mirror?.close()
    parts.forwarder.members.close()
  }
}
