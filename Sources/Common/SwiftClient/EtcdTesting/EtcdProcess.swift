import Foundation
import Subprocess
import Synchronization

/// A member or a proxy of a test cluster. It keeps its ports and its data directory when it is restarted.
public final class EtcdProcess: Sendable {
  private struct State {
    var send: (@Sendable (Signal) -> Void)?
    var pid: Int32?
    var task: Task<Void, Never>?
    var launch: Task<Void, Never>?
    var isPaused: Bool = false
    var ending: String = "it has not been started"
  }

  /// The name of the member.
  public let name: String
  /// The URL or the address for clients.
  public let endpoint: String
  private let arguments: [String]
  private let site: Site
  private let state: Mutex<State> = Mutex(State())

  init(name: String, endpoint: String, arguments: [String], site: Site) {
    self.name = name
    self.endpoint = endpoint
    self.arguments = arguments
    self.site = site
  }

  /// Whether the process exists. A paused process counts as running.
  public var isRunning: Bool { state.withLock { $0.send != nil } }

  /// The standard error of all runs so far, to which etcd logs.
  public var log: String {
    String(decoding: FileManager.default.contents(atPath: logPath) ?? Data(), as: UTF8.self)
  }

  /// Starts the process unless it is running, and waits until it accepts connections.
  ///
  /// A member can serve only once it has a quorum again. ``EtcdCluster/waitUntilReady()`` waits for that.
  public func start() async throws {
    await launch()
    try await waitUntilListening()
  }

  /// Stops the process with SIGTERM, and waits until it has exited. It is killed if that takes more than ten seconds.
  public func stop() async {
    signal(.terminate)
    resume()
    let killer = Task {
      try await Task.sleep(for: .seconds(10))
      signal(.kill)
    }
    await state.withLock { $0.task }?.value
    killer.cancel()
  }

  /// Kills the process with SIGKILL, as in a crash, and waits until it has exited.
  public func kill() async {
    signal(.kill)
    await state.withLock { $0.task }?.value
  }

  /// Stops the process and starts it again.
  public func restart() async throws {
    await stop()
    try await start()
  }

  /// Freezes the process with SIGSTOP. Its connections stay open, but it does not respond.
  ///
  /// It blocks until all threads of the process have stopped, for at most ten seconds.
  public func pause() {
    state.withLock { $0.isPaused = true }
    signal(.suspend)
    // The signal goes to one thread. The others keep serving requests until that one is scheduled, or returns from an fsync.
    let deadline = ContinuousClock.now + .seconds(10)
    while isPausePending, .now < deadline { usleep(200) }
  }

  /// Lets a paused process continue.
  public func resume() {
    signal(.resume)
    state.withLock { $0.isPaused = false }
  }

  /// Nil unless the process is running.
  var pid: Int32? { state.withLock { $0.send == nil ? nil : $0.pid } }
  var isResponsive: Bool { state.withLock { $0.send != nil && !$0.isPaused } }
  /// A bad flag is reported in the first line, and most other failures in the last ones.
  var logExcerpt: String {
    let lines = log.split(separator: "\n")
    return (lines.count > 12 ? lines.prefix(2) + ["…"] + lines.suffix(10) : lines[...]).joined(separator: "\n")
  }

  private var logPath: String { "\(site.directory)/\(name).log" }

  private var isPausePending: Bool {
    guard let pid, state.withLock({ $0.isPaused }) else { return false }
    var change = siginfo_t()
    // WNOWAIT leaves the exit status to `supervise`.
    return waitid(P_PID, id_t(pid), &change, WSTOPPED | WEXITED | WNOHANG | WNOWAIT) == 0
      && change.si_signo == 0
  }

  private func signal(_ signal: Signal) { state.withLock { $0.send }?(signal) }

  func launch() async {
    let launch: Task<Void, Never>? = state.withLock { state in
      guard state.task == nil else { return state.launch }
      let (started, continuation) = AsyncStream<Never>.makeStream()
      state.task = Task.detached { [self] in
        await supervise { continuation.finish() }
        continuation.finish()
      }
      // Waiting for it is not cancellable, because a process that is still being spawned could not be killed.
      state.launch = Task.detached { for await _ in started {} }
      return state.launch
    }
    await launch?.value
  }

  private func supervise(onStart: @Sendable () -> Void) async {
    // Variables such as ETCD_NAME would conflict with the flags.
    let inherited = ProcessInfo.processInfo.environment.filter {
      !$0.key.hasPrefix("ETCD_") || $0.key == "ETCD_UNSUPPORTED_ARCH"
    }
    let script = #"cd "$1" && exec 2>> "$2" && shift 2 && exec "$@""#
    var pid: Int32?
    let ending: String
    do {
      let result = try await run(
        .name("sh"),
        arguments: Arguments(["-c", script, "sh", site.directory, logPath, site.executable] + arguments),
        environment: .custom(Dictionary(inherited.map { (Environment.Key(stringLiteral: $0), $1) }) { $1 }),
        input: .none,
        output: .sequence, error: .discarded
      ) { execution in
        pid = execution.processIdentifier.value
        await site.janitor.note(execution.processIdentifier.value, isRunning: true)
        state.withLock { ($0.send, $0.pid, $0.isPaused) = ({ try? execution.send(signal: $0) }, pid, false) }
        onStart()
        // Signals can be sent only while this closure runs. The output ends when the process exits.
        for try await _ in execution.standardOutput {}
        state.withLock { $0.send = nil }
      }
      ending = "\(result.terminationStatus)"
    } catch { ending = "\(error)" }
    state.withLock { ($0.send, $0.ending) = (nil, ending) }
    if let pid { await site.janitor.note(pid, isRunning: false) }
    state.withLock { $0.task = nil }
  }

  func waitUntilListening() async throws {
    let port = endpoint.split(separator: ":").last.flatMap { Int($0) } ?? 0
    try await poll("\(name) does not listen on port \(port)\n\(logExcerpt)") { () -> Void? in
      guard isRunning else {
        throw EtcdClusterError(
          description: "\(name) is not running: \(state.withLock { $0.ending })\n\(logExcerpt)")
      }
      return await Ports.isListening(port) ? () : nil
    }
  }
}
