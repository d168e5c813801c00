import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import Glibc

/// The service of `register`, and the signals that are meant for it. Without a command, there are only the signals that end `register`.
final class RegisteredService {
  /// These reach the service at once. The range has the real-time signals.
  private static let passedSignals: [Int32] =
    [SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGPWR, SIGCONT] + Array(34...64)

  private let command: [Argument]
  private let loop: EventLoop
  private var supervisor: Supervisor?
  private var watches: [SignalWatch] = []
  /// The signal that has asked for the end. The service gets it after the key is removed, and once, however often it arrives until then.
  private var stopSignal: Int32?
  private var isKeyRemoved: Bool = false

  init(_ command: [Argument], on loop: EventLoop) {
    self.command = command
    self.loop = loop
    Daemon.prepare(loop)
  }

  var hasCommand: Bool { !command.isEmpty }
  /// The key must go, and `finish` must follow.
  var isOver: Bool { stopSignal != nil || supervisor?.end != nil }

  func start() throws(Failure) {
    let hangup: [Int32] = hasCommand || SignalWatch.isIgnored(SIGHUP) ? [] : [SIGHUP]
    watch([SIGTERM, SIGINT] + hangup) { [unowned self] in
      if isKeyRemoved { supervisor?.forward($0) } else { stopSignal = stopSignal ?? $0 }
    }
    guard hasCommand else { return }
    watch(Self.passedSignals.filter { !SignalWatch.isIgnored($0) }) { [unowned self] in supervisor?.forward($0)
    }
    // Ctrl-Z suspends both. The kernel discards SIGTSTP for a session without a terminal.
    watch([SIGTSTP].filter { !SignalWatch.isIgnored($0) }) { [unowned self] _ in
      supervisor?.forward(SIGSTOP)
      raise(SIGSTOP)
      supervisor?.forward(SIGCONT)
    }
    supervisor = try Supervisor(command: command, .service, input: .shared(STDIN_FILENO), on: loop)
  }

  private func watch(_ signals: [Int32], _ arrived: @escaping (Int32) -> Void) {
    watches += signals.map { signal in SignalWatch(loop, signal) { arrived(signal) } }
  }

  /// Stops the service, and throws its status unless that is 0. Only whoever has sent the signal knows how long the service may take, so
  /// this waits without a limit. If `register` is then killed, the service dies with it.
  func finish() throws(Failure) {
    isKeyRemoved = true
    guard let supervisor else { return }
    if let stopSignal { supervisor.forward(stopSignal) }
    loop.pause(Limits.Agent.serviceStopTime) { supervisor.end != nil }
    if supervisor.end == nil {
      Output.errorLine("still waiting for the service (process \(supervisor.id)) to exit")
    }
    _ = supervisor.wait()
    if !supervisor.stop(by: loop.clock + Limits.Agent.serviceStopTime) {
      Output.errorLine("the service has exited, but some of its processes could not be stopped")
    }
    // The service has printed its own errors.
    if case .failure(let failure)? = supervisor.result { throw Failure(failure.code, "") }
  }
}
