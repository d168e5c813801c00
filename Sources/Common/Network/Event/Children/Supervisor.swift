import CEtcdShim
import EtcdBase
import EtcdPlatform
import Glibc

/// Starts one child process, passes signals on to it, and reaps it, as `tini` does. It never starts the child again.
///
/// The child begins with no blocked signal and with the default action for each. The exceptions are SIGHUP, SIGINT and SIGQUIT, which stay
/// ignored if this process ignores them, as under `nohup`.
package final class Supervisor {
  /// What the child gets as one of its descriptors.
  package enum Stream: Equatable {
    case null
    case shared(Int32)
    /// A pipe to `output`.
    case captured
  }

  package let id: pid_t
  /// Nil while the child runs.
  package private(set) var end: ChildEnd?
  /// The end of what the child has written to its captured streams.
  package private(set) var output: Bytes = []
  /// Called once, after `end` is set.
  package var onExit: () -> Void = {}

  private let traits: ChildTraits
  private let loop: EventLoop?
  private let tree: ProcessTree
  private var outputPipe: Int32?
  private var outputLimit: Int = 0
  private var lifeline: Lifeline?
  private var exitWatch: SignalWatch?
  private var pollTimer: Timer?
  private var outputWatch: EventHandle?
  private var limitTimer: Timer?
  private var exceededLimit: TimeSpan?
  /// The last signal that was forwarded to the whole process group.
  private var groupSignal: Int32?

  /// - Parameters:
  ///   - command: a program of the `PATH`, and its arguments.
  ///   - streams: the child's descriptors, from 0 on.
  ///   - variables: these replace the variables of this process, and nil removes one.
  ///   - loop: without one, the caller must call `poll` or `wait`.
  package convenience init(
    _ command: [Bytes], _ traits: ChildTraits, streams: [Stream], variables: [String: Bytes?] = [:],
    outputLimit: Int = Limits.Child.outputBytes, on loop: EventLoop?
  ) throws(SpawnError) {
    var ends: [Int32] = [-1, -1]
    if streams.contains(.captured) {
      guard pipe(&ends) == 0 else { throw SpawnError(code: errno) }
      for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
      _ = fcntl(ends[0], F_SETFL, O_NONBLOCK)
    }
    defer { if ends[1] >= 0 { close(ends[1]) } }
    let descriptors: [Int32] = streams.map {
      switch $0 {
      case .null: -1
      case .shared(let descriptor): descriptor
      case .captured: ends[1]
      }
    }
    let environment = ChildEnvironment(variables, traits)
    let lists: [ExecList] = [command, environment.entries].map(execList)
    defer { lists.forEach(freeExecList) }
    let ownsOrphans: Bool = traits.contains(.ownsOrphans)
    // A signal can arrive as soon as the child runs, and `forward` must then know who sent it.
    if ownsOrphans, let loop, Reaper.isInit(on: loop) { Self.keyboardSignals.forEach(SignalOrigin.observe) }
    let orphans: ProcessTree.Orphans =
      !ownsOrphans ? .none : Reaper.adoptsOthers ? .marked(environment.added) : .all
    var id: pid_t = 0
    let code: Int32 = Reaper.track(&id) {
      cshim_spawn(lists[0], lists[1], descriptors, Int32(descriptors.count), traits.rawValue, &$0)
    }
    guard code == 0 else {
      if ends[0] >= 0 { close(ends[0]) }
      throw SpawnError(code: code)
    }
    self.init(id, traits, orphans, loop)
    self.outputLimit = outputLimit
    if ends[0] >= 0 { capture(ends[0]) }
    if traits.isSuperset(of: [.ownSession, .diesWithParent]) { lifeline = Lifeline(group: id) }
  }

  /// Takes over a child that the previous program of this process has started.
  package convenience init(inherited id: pid_t, on loop: EventLoop) {
    var id: pid_t = id
    _ = Reaper.track(&id) { _ in 0 }
    self.init(id, .ownProgram, .none, loop)
  }

  private init(_ id: pid_t, _ traits: ChildTraits, _ orphans: ProcessTree.Orphans, _ loop: EventLoop?) {
    self.id = id
    self.traits = traits
    self.loop = loop
    tree = ProcessTree(root: id, isSession: traits.contains(.ownSession), orphans: orphans)
    guard let loop else { return }
    guard Reaper.isInit(on: loop) else {
      // Only one loop of a process can receive signals.
      pollTimer = Timer(loop, every: Limits.Child.pollInterval) { [weak self] in self?.poll() }
      return
    }
    exitWatch = SignalWatch(loop, SIGCHLD) { [weak self] in self?.poll() }
    // The child may have exited already.
    pollTimer = Timer(loop, after: .seconds(0)) { [weak self] in self?.poll() }
  }

  deinit {
    if end == nil {
      if traits.contains(.diesWithParent) { killAll() }
      Reaper.abandon(id)
    }
    closeOutput()
  }

  /// Makes this process reap orphans on this loop. It gets them as PID 1, and once it has started a child that `ownsOrphans`.
  package static func actAsInit(on loop: EventLoop) { Reaper.becomeInit(on: loop) }

  /// Keeps children from inheriting a credential that this process was given as a descriptor, as with `/dev/fd/3`.
  package static func withholdDescriptor(named path: String) {
    guard let folder = ["/dev/fd/", "/proc/self/fd/"].first(where: path.hasPrefix),
      let descriptor = Int32(path.dropFirst(folder.count)), descriptor > STDERR_FILENO
    else { return }
    _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
  }

  // MARK: Signals

  private static let keyboardSignals: [Int32] = [SIGINT, SIGQUIT]

  /// Signals only the child itself. Does nothing once it has exited, because another process may then have its ID.
  package func send(_ signal: Int32) { if end == nil { Reaper.send(signal, to: id) } }

  /// Passes on a signal that this process has received, so that it arrives once.
  package func forward(_ signal: Int32) {
    guard end == nil else { return }
    let isFromKeyboard: Bool = Self.keyboardSignals.contains(signal) && !SignalOrigin.takeSentByProcess(signal)
    guard traits.contains(.ownSession) else {
      // The terminal signals our whole process group, which includes the child.
      if !isFromKeyboard { send(signal) }
      return
    }
    // A shell acts on SIGINT only after its present command has died of it.
    guard isFromKeyboard || [SIGINT, SIGSTOP, SIGCONT].contains(signal) else { return send(signal) }
    if Self.keyboardSignals.contains(signal) { groupSignal = signal }
    kill(-id, signal)
  }

  // MARK: Stopping

  /// Kills the child and its descendants if it still runs after this time.
  package func limit(to time: TimeSpan) {
    guard let loop else { broken("a time limit needs an event loop") }
    limitTimer = Timer(loop, after: time) { [weak self] in
      guard let self, poll() == nil else { return }
      exceededLimit = time
      killAll()
      // A process of another user, or one that hangs in the kernel, must not block its caller forever.
      limitTimer = Timer(loop, after: Limits.Child.killTime) { [weak self] in
        guard let self else { return }
        Reaper.abandon(id)
        finish(.timedOut(time))
      }
    }
  }

  /// Sends SIGKILL to the child and its descendants.
  package func killAll() {
    for process in remaining() { kill(process.id, SIGKILL) }
    // The group also has those that were started during the search.
    if traits.contains(.ownSession), end == nil { kill(-id, SIGKILL) }
  }

  /// Sends SIGTERM to the child and its descendants, also after the child has exited, and SIGKILL to those that remain at `deadline`.
  ///
  /// - Returns: false if some have not exited even then, such as those of another user.
  @discardableResult
  package func stop(by deadline: Instant) -> Bool {
    for process in remaining() {
      // Many servers take a second signal as the order to drop their requests.
      if let groupSignal, process.group == id, !process.ignores(groupSignal) { continue }
      kill(process.id, SIGTERM)
    }
    while EventLoop.clock < deadline, !remaining().isEmpty {
      pause(min(Limits.Child.stopPollInterval, deadline - EventLoop.clock))
    }
    let limit: Instant = EventLoop.clock + Limits.Child.killTime
    while !remaining().isEmpty {
      guard EventLoop.clock < limit else { return false }
      killAll()
      pause(Limits.Child.stopPollInterval)
    }
    return true
  }

  private func remaining() -> [ProcessStatus] { tree.processes(isRootRunning: end == nil) }

  private func pause(_ span: TimeSpan) {
    guard let loop else {
      usleep(UInt32(clamping: span.nanoseconds / 1_000))
      poll()
      return Reaper.collect(group: id)
    }
    let timer = Timer(loop, after: span) {}
    while timer.isRunning { loop.turn(waits: true) }
  }

  // MARK: Reaping

  /// Reads the output, and checks for the exit without waiting. The end of the output does not count, because the child may leave a process
  /// behind that keeps the pipe open.
  @discardableResult
  package func poll() -> ChildEnd? {
    guard end == nil else { return end }
    let reaped: ChildEnd? = Reaper.take(id)
    readOutput()
    guard let reaped else { return nil }
    finish(exceededLimit.map { .timedOut($0) } ?? reaped)
    return end
  }

  package func wait() -> ChildEnd {
    while true {
      if let end = poll() { return end }
      if let loop { loop.turn(waits: true) } else { pause(Limits.Child.pollInterval) }
    }
  }

  private func finish(_ end: ChildEnd) {
    self.end = end
    exitWatch = nil
    pollTimer = nil
    limitTimer = nil
    closeOutput()
    if traits.contains(.leavesNothing) { kill(-id, SIGKILL) }
    if !traits.contains(.ownsOrphans) { lifeline.take()?.disarm() }
    exchange(&onExit, with: {})()
  }

  // MARK: Output

  private func capture(_ descriptor: Int32) {
    outputPipe = descriptor
    guard let loop else { return }
    outputWatch = EventHandle(
      loop, .readable(descriptor),
      { _, _, context in withTarget(context, Supervisor.self) { $0.readOutput() } }, self)
    outputWatch?.add()
  }

  private func readOutput() {
    guard let outputPipe else { return }
    let (bytes, error) = BlockingIO.read(from: outputPipe, limit: Limits.Child.pipeBytes)
    output = Bytes((output + bytes).suffix(outputLimit))
    if bytes.isEmpty, error != EAGAIN { closeOutput() }
  }

  private func closeOutput() {
    outputWatch = nil
    if let descriptor = outputPipe.take() { close(descriptor) }
  }
}

/// A program could not be started.
package struct SpawnError: Error {
  /// A value of `errno`.
  package let code: Int32
}
