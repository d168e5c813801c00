import Base
import Config
import Event
import Platform
import Telemetry
import Transport

/// Another thread of the HTTP proxy, with its own loop, clients and connections to members.
///
/// The main thread accepts the clients, and keeps the list of members and their health for all.
final class ProxyThread {
  /// What a thread gets from the main one at its start.
  struct Start: Sendable {
    let settings: Settings
    let via: ViaMark
    let limits: ClientLimits?
    let threadCount: Int
    let seed: UInt64
    let log: Log
    let askForProbe: @Sendable (EndpointURL) -> Void
    let collectMetrics: @Sendable (@escaping @Sendable (Bytes) -> Void) -> Void
  }

  fileprivate enum Task: Sendable {
    case client(descriptor: Int32, peer: SocketAddress, port: Int)
    case members([EndpointURL])
    case health(EndpointURL, EndpointHealth)
    case metrics(@Sendable (Bytes) -> Void)
    case run(@Sendable () -> Void)
    case reopenLog
    case drain(@Sendable () -> Void)
    case end
  }

  /// Clients that the thread has, and those on their way to it.
  private let clients = AtomicCount()
  private let tasks: Mailbox<Task>
  private let thread: Thread

  init(_ start: Start) {
    let wake = Wake()
    let tasks = Mailbox<Task> { wake.signal() }
    self.tasks = tasks
    thread = Thread(name: "etcd-proxy") { [clients] in Runner(start, clients).run(tasks, wake) }
  }

  var clientCount: Int { clients.value }

  func take(_ socket: Socket, port: Int) {
    clients.add(1)
    let peer = socket.peer
    tasks.post(.client(descriptor: socket.giveDescriptor(carriedBy: nil), peer: peer, port: port))
  }

  func install(_ members: [EndpointURL]) { tasks.post(.members(members)) }
  func learned(_ health: EndpointHealth, of url: EndpointURL) { tasks.post(.health(url, health)) }
  /// Calls `done` on the thread.
  func metrics(_ done: @escaping @Sendable (Bytes) -> Void) { tasks.post(.metrics(done)) }
  func reopenLog() { tasks.post(.reopenLog) }
  /// Finishes what is open. Calls `done` on the thread.
  func drain(_ done: @escaping @Sendable () -> Void) { tasks.post(.drain(done)) }

  func stop() {
    tasks.post(.end)
    thread.join()
  }

  /// The part that runs on the thread.
  private final class Runner {
    private let loop = EventLoop()
    private let proxy: HTTPProxy?
    private let collectMetrics: @Sendable (@escaping @Sendable (Bytes) -> Void) -> Void

    init(_ start: Start, _ clients: AtomicCount) {
      collectMetrics = start.collectMetrics
      do {
        proxy = try HTTPProxy(loop, start)
        proxy?.engine.server.http.onConnectionEnd = { clients.add(-1) }
      } catch {
        // The main thread has read the same settings and files before.
        proxy = nil
        start.log(.error, "a thread of the proxy cannot serve clients: \(error)")
      }
    }

    func run(_ tasks: Mailbox<Task>, _ wake: Wake) {
      proxy?.metrics.remote = { [collectMetrics] done in
        let done = TransferBox(done)
        collectMetrics { page in tasks.post(.run { done.value(page) }) }
      }
      let watch = wake.watch(on: loop) { [unowned self] in
        for task in tasks.takeAll() { perform(task) }
      }
      withExtendedLifetime(watch) { loop.run() }
      proxy?.engine.close()
      proxy?.engine.accessLog?.close()
    }

    private func perform(_ task: Task) {
      switch task {
      case .client(let descriptor, let peer, let port):
        proxy?.engine.server.http.adopt(descriptor, peer: peer, port: port)
      case .members(let urls): proxy?.members.install(urls)
      case .health(let url, let health): proxy?.members.learned(health, of: url)
      case .metrics(let done): done(proxy?.metrics.text() ?? [])
      case .run(let work): work()
      case .reopenLog: proxy?.engine.accessLog?.reopen()
      case .drain(let done): if let proxy { proxy.engine.drain(done) } else { done() }
      case .end: loop.stop()
      }
    }
  }
}

/// The further threads of the HTTP proxy, as its main thread sees them.
final class ProxyThreads {
  private let threads: [ProxyThread]
  private unowned let members: UpstreamMembers
  /// Tasks of the threads for the main loop.
  private let tasks: Mailbox<@Sendable (ProxyThreads) -> Void>
  private var watch: WakeWatch?
  private var turn = 0

  init(
    _ loop: EventLoop, count: Int, _ members: UpstreamMembers, _ http: HTTPServer, _ metrics: MetricsPage,
    _ settings: Settings, seed: UInt64, log: Log
  ) {
    self.members = members
    let wake = Wake()
    let tasks = Mailbox<@Sendable (ProxyThreads) -> Void> { wake.signal() }
    self.tasks = tasks
    threads = (1..<count).map { index in
      ProxyThread(
        .init(
          settings: settings, via: members.via, limits: http.clientLimits, threadCount: count,
          seed: seed &+ UInt64(index), log: log,
          askForProbe: { url in tasks.post { $0.members.probeSoon(url) } },
          collectMetrics: { done in tasks.post { $0.page?.collect(done) } }))
    }
    page = metrics
    watch = wake.watch(on: loop) { [unowned self] in for task in tasks.takeAll() { task(self) } }
    members.onProbe = { [unowned self] url, health in for thread in threads { thread.learned(health, of: url) }
    }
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

  func install(_ members: [EndpointURL]) { for thread in threads { thread.install(members) } }
  func reopenLogs() { for thread in threads { thread.reopenLog() } }

  private func collect(_ done: @escaping ([Bytes]) -> Void) {
    var pages: [Bytes] = []
    let add = TransferBox<(Bytes) -> Void> { [count = threads.count] page in
      pages.append(page)
      if pages.count == count { done(pages) }
    }
    // The page comes back to the main thread before the box is opened.
    for thread in threads { thread.metrics { [tasks] page in tasks.post { _ in add.value(page) } } }
  }

  /// Finishes what is open on all threads, then calls `done`.
  func drain(_ done: @escaping () -> Void) {
    var left = threads.count
    let drained = TransferBox<() -> Void> {
      left -= 1
      if left == 0 { done() }
    }
    for thread in threads { thread.drain { [tasks] in tasks.post { _ in drained.value() } } }
  }

  func stop() { for thread in threads { thread.stop() } }
}
