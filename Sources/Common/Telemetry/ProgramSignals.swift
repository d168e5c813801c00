import EtcdBase
import EtcdConfig
import EtcdEvent
import Glibc

/// The signals that every program handles.
///
/// | signal | effect |
/// |---|---|
/// | SIGTERM, SIGINT | the program ends |
/// | SIGHUP | log files are opened again, and `log-level` is read from the configuration file |
/// | SIGUSR2 | the program ends as above, and its present version starts in the same process, with the same ports |
package final class ProgramSignals {
  private let log: Log
  private let accessLog: AccessLog?
  private var watches: [SignalWatch] = []
  private var received: Int32?

  /// - Parameter stop: ends the program. `isRepeated`: it was called before, so it must end the program at once.
  package init(
    _ loop: EventLoop, _ accessLog: AccessLog?, _ log: Log,
    stop: @escaping (_ signal: String, _ isRepeated: Bool) -> Void
  ) {
    self.log = log
    self.accessLog = accessLog
    watches = [(SIGTERM, "terminated"), (SIGINT, "interrupt"), (SIGUSR2, "upgrade")].map { number, name in
      SignalWatch(loop, number) { [unowned self] in
        let isRepeated = received != nil
        if !isRepeated { begin(number) }
        stop(name, isRepeated)
      }
    }
    watches.append(SignalWatch(loop, SIGHUP) { [unowned self] in reload() })
    Self.setHeld(SIG_UNBLOCK)
  }

  /// Keeps SIGHUP and SIGUSR2 until there is a `ProgramSignals`: a program that is starting may get them already, and they would end it.
  /// Call it before the first thread starts.
  package static func hold() { setHeld(SIG_BLOCK) }

  private static func setHeld(_ change: Int32) {
    var signals = sigset_t()
    sigemptyset(&signals)
    sigaddset(&signals, SIGHUP)
    sigaddset(&signals, SIGUSR2)
    pthread_sigmask(change, &signals, nil)
  }

  /// The process ends by the received signal, or with code 0 without one. Process 1 always ends with code 0: it cannot kill itself
  /// by a signal. As etcd 3.4: pkg/osutil/interrupt_unix.go.
  package var end: ProgramEnd {
    if received == SIGUSR2 { return .upgrade }
    guard let received, getpid() != 1 else { return .code(0) }
    return .signal(received)
  }

  private func begin(_ signal: Int32) {
    received = signal
    guard signal == SIGUSR2 else {
      ListeningSockets.releaseHeld()
      return Notify.stopping()
    }
    Notify.reloading()
    ListeningSockets.keep()
  }

  private func reload() {
    log(.notice, "received SIGHUP: log files are opened again")
    accessLog?.reopen()
    guard let sink = log.sink as? DescriptorLogSink else { return }
    do throws(LogSinkFailure) { try sink.reopen() } catch {
      log(.warning, "the log stays in its present file: \(error)")
    }
    // Flags and variables cannot change, and a level that was set at run time must stay.
    guard case .run(let settings, _) = configure(.ofThisProcess()),
      settings.origin(of: "config-file") != .byDefault, settings.logLevel != sink.level
    else { return }
    sink.level = settings.logLevel
    log(.notice, "the log level is now \(settings.logLevel)")
  }
}
