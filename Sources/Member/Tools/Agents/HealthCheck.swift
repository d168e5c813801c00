import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent

/// One way to ask a service whether it works. It never blocks the event loop.
protocol Probe: AnyObject {
  /// Calls `done` at most once, with nil if the service works. The previous attempt has ended or was abandoned.
  func start(_ done: @escaping (CheckFailure?) -> Void)
  /// The attempt has reached its time limit. Returns what to log.
  func abandon(after limit: TimeSpan) -> CheckFailure
  /// The process must not exit just now.
  var delaysExit: Bool { get }
}

extension Probe {
  var delaysExit: Bool { false }
}

/// Checks a service again and again, beside whatever else the event loop does.
final class HealthCheck {
  private let loop: EventLoop
  private let probe: any Probe
  private let timeLimit: TimeSpan
  private let report: (CheckHistory.News) -> Void
  private var history: CheckHistory
  /// Ends the attempt or the pause.
  private var timer: Timer?
  private var isRunning: Bool = false

  init(
    _ options: CheckOptions, on loop: EventLoop, timeLimit: TimeSpan,
    report: @escaping (CheckHistory.News) -> Void
  ) {
    self.loop = loop
    self.timeLimit = timeLimit
    self.report = report
    history = CheckHistory(failures: options.failures)
    switch options.target {
    case .http(let url, let isSecure):
      probe = HTTPProbe(url, isSecure: isSecure, caFile: options.caFile, on: loop, timeLimit: timeLimit)
    case .tcp(let host, let port): probe = TCPProbe(host, port: port, on: loop, timeLimit: timeLimit)
    case .command(let command): probe = CommandProbe(command, on: loop, timeLimit: timeLimit)
    }
  }

  var isHealthy: Bool { history.isHealthy }

  func start() {
    timer = Timer(loop, after: .zero) { [unowned self] in
      if isRunning { finish(probe.abandon(after: timeLimit)) } else { begin() }
    }
  }

  func stop() {
    timer = nil
    if exchange(&isRunning, with: false) { _ = probe.abandon(after: timeLimit) }
  }

  /// Call it before the process exits.
  func awaitEnd() {
    stop()
    loop.pause(Limits.Agent.checkStopTime) { !probe.delaysExit }
  }

  private func begin() {
    isRunning = true
    timer?.once(after: timeLimit)
    probe.start { [weak self] in self?.finish($0) }
  }

  private func finish(_ failure: CheckFailure?) {
    guard exchange(&isRunning, with: false) else { return }
    timer?.once(after: Limits.Agent.checkInterval)
    if let news = history.add(failure, at: loop.clock) { report(news) }
  }
}

/// Passes if the port accepts a connection.
private final class TCPProbe: Probe {
  private let host: String
  private let port: UInt16
  private let loop: EventLoop
  private let timeLimit: TimeSpan
  private let resolver: Resolver
  private var connector: Connector?
  private var done: ((CheckFailure?) -> Void)?
  /// A lookup can outlast its attempt, and then serves the next one.
  private var isResolving: Bool = false

  init(_ host: String, port: UInt16, on loop: EventLoop, timeLimit: TimeSpan) {
    self.host = host
    self.port = port
    self.loop = loop
    self.timeLimit = timeLimit
    resolver = Resolver(loop)
  }

  func start(_ done: @escaping (CheckFailure?) -> Void) {
    self.done = done
    guard !exchange(&isResolving, with: true) else { return }
    resolver.addresses(of: host, port: port) { [weak self] in self?.resolved($0) }
  }

  private func resolved(_ result: Resolver.Addresses) {
    isResolving = false
    guard done != nil else { return }
    switch result {
    case .failure(let failure): done.take()?(CheckFailure(failure.description))
    case .success(let addresses):
      connector = Connector(loop, to: addresses, timeout: timeLimit + Limits.Agent.checkInterval) {
        [unowned self] in
        done.take()?(failure(of: $0, at: addresses))
      }
    }
  }

  private func failure(of outcome: Connector.Outcome, at addresses: [SocketAddress]) -> CheckFailure? {
    switch outcome {
    case .failed(let error): return CheckFailure(error.description)
    case .connected(let socket):
      defer { socket.close() }
      // Every few hours, the kernel picks a closed local port as the source port too, and the socket connects to itself.
      return addresses.contains(socket.local) ? CheckFailure("nothing listens on port \(port)") : nil
    }
  }

  func abandon(after limit: TimeSpan) -> CheckFailure {
    done = nil
    connector.take()?.cancel()
    return CheckFailure(
      "\(isResolving ? "no address for \(host)" : "no connection") within \(GoDuration.text(limit))")
  }
}

/// Passes if a shell command exits with status 0.
private final class CommandProbe: Probe {
  private let command: Argument
  private let loop: EventLoop
  private let timeLimit: TimeSpan
  private var run: Supervisor?

  init(_ command: Argument, on loop: EventLoop, timeLimit: TimeSpan) {
    self.command = command
    self.loop = loop
    self.timeLimit = timeLimit
  }

  func start(_ done: @escaping (CheckFailure?) -> Void) {
    do throws(Failure) {
      run = try Supervisor(shell: command, timeLimit: timeLimit + Limits.Agent.checkInterval, on: loop)
    } catch {
      return done(CheckFailure(error.text))
    }
    run?.onExit = { [unowned self] in
      switch run?.result {
      case .success?: done(nil)
      case .failure(let failure)?: done(CheckFailure(failure.text, detail: output))
      case nil: break
      }
    }
  }

  private var output: String {
    String(utf8: (run?.outputText ?? "").bytes.suffix(Limits.Agent.checkDetailBytes))
  }

  func abandon(after limit: TimeSpan) -> CheckFailure {
    // Releasing the supervisor kills the command and its children.
    defer { run = nil }
    return CheckFailure(
      "the command did not finish within \(GoDuration.text(limit)), and was killed", detail: output)
  }
}
