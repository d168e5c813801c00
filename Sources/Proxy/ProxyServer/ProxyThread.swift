import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdPipeline
import EtcdPlatform
import EtcdTelemetry
import EtcdTracing
import EtcdTransport
import EtcdUpstream

/// Another thread of the HTTP proxy, with its own loop, clients and connections to members.
///
/// The main thread accepts the clients, and keeps the list of members and their health for all.
final class ProxyThread {
  /// What a thread gets from the main one at its start.
  struct Start: Sendable {
    let configuration: ProxyConfiguration
    let via: ViaMark
    let traffic: EndpointTraffic
    let limits: ClientLimits?
    let spans: SpanQueue?
    let seed: UInt64
    let log: Log
    let askForProbe: @Sendable (MemberEndpoint) -> Void
    let collectMetrics: @Sendable (@escaping @Sendable (Bytes) -> Void) -> Void
  }

  /// Work for the thread. It gets the thread's loop, and its proxy; nil if that could not start.
  typealias Task = @Sendable (EventLoop, ProxyEngine?) -> Void

  /// Clients that the thread has, and those on their way to it.
  private let clients = AtomicCount()
  private let tasks: Inbox<Task>
  private let thread: Thread

  init(_ start: Start) {
    let tasks = Inbox<Task>()
    self.tasks = tasks
    thread = Thread(name: "etcd-proxy") { [clients] in ProxyThread.run(start, clients, tasks) }
  }

  var clientCount: Int { clients.value }

  func take(_ socket: Socket, port: Int) {
    clients.add(1)
    let peer = socket.peer
    let descriptor: Int32 = socket.giveDescriptor(carriedBy: nil)
    post { $0?.server.http.adopt(descriptor, peer: peer, port: port) }
  }

  /// Does some work on the thread, with its proxy.
  func post(_ work: @escaping @Sendable (ProxyEngine?) -> Void) { tasks.post { _, proxy in work(proxy) } }

  func stop() {
    tasks.post { loop, _ in loop.stop() }
    thread.join()
  }

  /// The part that runs on the thread.
  private static func run(_ start: Start, _ clients: AtomicCount, _ tasks: Inbox<Task>) {
    let loop = EventLoop()
    defer { loop.close() }
    var proxy: ProxyEngine?
    // The main thread has read the same settings and files before.
    do {
      proxy = try ProxyEngine(loop, start.configuration, main: start, seed: start.seed, log: start.log)
      proxy?.members.traffic = start.traffic
      try proxy?.listen()
      proxy?.start()
    } catch {
      start.log(.error, "a thread of the proxy cannot serve clients: \(error)")
    }
    proxy?.server.http.onConnectionEnd = { clients.add(-1) }
    proxy?.metrics?.remote = { done in
      let done = TransferBox(done)
      start.collectMetrics { page in tasks.post { _, _ in done.value(page) } }
    }
    let watch: WakeWatch = tasks.watch(on: loop) { $0(loop, proxy) }
    withExtendedLifetime(watch) { loop.run() }
    proxy?.close()
  }
}

/// The further threads of the HTTP proxy, as its main thread sees them.
final class ProxyThreads {
  private let threads: [ProxyThread]
  private unowned let members: UpstreamMembers
  /// Tasks of the threads for the main loop.
  private let tasks: Inbox<@Sendable (ProxyThreads) -> Void>
  private var watch: WakeWatch?
  private var turn = 0

  init(_ engine: ProxyEngine, count: Int, seed: UInt64, log: Log) {
    let (loop, http, metrics) = (engine.members.loop, engine.server.http, engine.pipeline.pages.metrics)
    members = engine.members
    let tasks = Inbox<@Sendable (ProxyThreads) -> Void>()
    self.tasks = tasks
    threads = (1..<count).map { index in
      ProxyThread(
        .init(
          configuration: engine.configuration, via: engine.members.via, traffic: engine.members.traffic,
          limits: http.clientLimits, spans: engine.exporter?.queue,
          seed: seed &+ UInt64(index), log: log,
          askForProbe: { endpoint in tasks.post { $0.members.probeSoon(endpoint) } },
          collectMetrics: { done in tasks.post { $0.page?.collect(done) } }))
    }
    page = metrics
    watch = tasks.watch(on: loop) { [unowned self] in $0(self) }
    members.onProbe = { [unowned self] endpoint, health in post { $0?.members.learned(health, of: endpoint) } }
    members.onChange = { [unowned self] endpoints in post { $0?.members.install(endpoints) } }
    members.history.onDecision = { [unowned self] decision in post { $0?.members.history.adopt(decision) } }
    members.history.onDecision?(members.history.decision)
    metrics.others = { [unowned self] in collect($0) }
    http.passOn = { [unowned self, unowned http] socket, port in
      guard let thread = nextThread(mainCount: http.connectionCount) else { return false }
      thread.take(socket, port: port)
      return true
    }
  }

  /// The thread with the fewest clients; nil for the main one. Among equals they take turns, so that clients that come one after the other
  /// do not all go to the same.
  private func nextThread(mainCount: Int) -> ProxyThread? {
    turn += 1
    let fewest = threads.reduce(mainCount) { min($0, $1.clientCount) }
    let free = threads.filter { $0.clientCount == fewest }
    let place = turn % (free.count + (mainCount == fewest ? 1 : 0))
    return place < free.count ? free[place] : nil
  }

  private weak var page: MetricsPage?

  /// Does some work on each thread.
  func post(_ work: @escaping @Sendable (ProxyEngine?) -> Void) { for thread in threads { thread.post(work) } }

  private func collect(_ done: @escaping ([Bytes]) -> Void) {
    var pages: [Bytes] = []
    let add = TransferBox<(Bytes) -> Void> { [count = threads.count] page in
      pages.append(page)
      if pages.count == count { done(pages) }
    }
    // The page comes back to the main thread before the box is opened.
    post { [tasks] proxy in
      let page: Bytes = proxy?.metrics?.text() ?? []
      tasks.post { _ in add.value(page) }
    }
  }

  /// Does some work on each thread, and calls `done` when all have reported its end.
  func perform(
    _ work: @escaping @Sendable (ProxyEngine, _ report: @escaping () -> Void) -> Void,
    then done: @escaping () -> Void
  ) {
    var left = threads.count
    let finished = TransferBox<() -> Void> {
      left -= 1
      if left == 0 { done() }
    }
    post { [tasks] proxy in
      let report: () -> Void = { tasks.post { _ in finished.value() } }
      if let proxy { work(proxy, report) } else { report() }
    }
  }

  func stop() { for thread in threads { thread.stop() } }
}
