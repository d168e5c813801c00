import CEtcdShim
import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTelemetry
import Glibc

/// The signals that every program handles.
///
/// | signal | effect |
/// |---|---|
/// | SIGTERM, SIGINT | the program drains and exits; a second signal ends it at once |
/// | SIGHUP | log files are reopened, and the configuration file is reloaded |
/// | SIGUSR2 | the installed binary replaces the program, in the same process and with the same ports (`Upgrade`) |
package final class ProgramSignals {
  /// Why the program should end. One of the last two may follow an earlier reason.
  package enum Stop {
    case shutdown
    /// Another program continues on the same ports.
    case handover
    /// The same, but new connections wait until this program has ended.
    case urgentHandover
    case immediately
  }

  private let loop: EventLoop
  private let configuration: LiveConfiguration
  private let log: Log
  private let upgrade: Upgrade
  private let reopenLogs: () -> Void
  private let stop: (Stop, _ signal: String) -> Void
  private var watches: [SignalWatch] = []
  private var received: Int32?
  private var isChangingStage: Bool = false

  /// Call it first thing, before any thread starts.
  package static func prepareProcess() {
    cshim_stop_at_once()
    PipedFiles.adopt()
    Upgrade.takeEnvironment()
    _ = BridgeChannel.toParent
    RunningProgram.adopt()
  }

  /// Ends the process by SIGTERM or SIGINT.
  package static func exit(by signal: Int32) -> Never { cshim_stop_exit(signal) }

  package init(
    _ loop: EventLoop, _ configuration: LiveConfiguration, _ log: Log, reopenLogs: @escaping () -> Void = {},
    stop: @escaping (Stop, _ signal: String) -> Void
  ) {
    (self.loop, self.configuration, self.log, self.reopenLogs, self.stop) = (
      loop, configuration, log, reopenLogs, stop
    )
    upgrade = Upgrade(loop, configuration, log: log)
    upgrade.onDrain = { [unowned self] in handOver($0 ? .urgentHandover : .handover) }
    HeldSignals.withStopSignals {
      watches = [
        SignalWatch(loop, SIGTERM) { [unowned self] in terminate(SIGTERM, "terminated") },
        SignalWatch(loop, SIGINT) { [unowned self] in terminate(SIGINT, "interrupt") },
        SignalWatch(loop, SIGHUP) { [unowned self] in reload() },
        // `systemctl kill` and `pkill` signal a bridge too.
        SignalWatch(loop, SIGUSR2) { [unowned self] in if !isBridge, !isTerminating { upgrade.request() } },
      ]
      cshim_stop_through_loop()
    }
    if isBridge {
      watches.append(SignalWatch(loop, SIGUSR1) { [unowned self] in terminate(SIGUSR1, "upgrade") })
    }
    HeldSignals.release()
    configuration.setReady(upgrade.isIdle)
  }

  private var isBridge: Bool { BridgeChannel.toParent != nil }
  private var isTerminating: Bool { received != nil && received != SIGUSR2 }

  /// A bridge process of this one is running.
  package var hasBridge: Bool { upgrade.hasBridge }
  /// The process is about to exit, which would kill a bridge that is still draining.
  package var mustWaitForBridge: Bool { isTerminating && hasBridge }

  /// Call it when the program accepts clients.
  package func started(_ proxy: (any BridgedProxy)? = nil) {
    upgrade.proxy = proxy
    upgrade.programStarted()
    ThreadShortage.tolerate()
  }

  /// Ends the program for its next stage. It drains as for an upgrade, but without a check or a bridge.
  package func restart() {
    guard received == nil else { return }
    isChangingStage = true
    upgrade.interrupt()
    ListeningSockets.keep()
    handOver(.handover)
  }

  /// Call it last. The process ends by the received signal, or with code 0 without one. Process 1 always ends with code 0: it cannot
  /// kill itself by a signal. As etcd 3.4: pkg/osutil/interrupt_unix.go.
  package func finish() -> ProgramEnd {
    HeldSignals.hold()
    // Before the pending signals are raised: restoring an inherited SIG_IGN would discard them.
    watches = []
    upgrade.finish()
    if received == SIGUSR2 { return isChangingStage ? .nextStage : .upgrade }
    guard let received, getpid() != 1, !isBridge else { return .code(0) }
    return .signal(received)
  }

  private func handOver(_ reason: Stop) {
    if exchange(&received, with: SIGUSR2) == nil { Notify.reloading() }
    stop(reason, "upgrade")
  }

  private func terminate(_ signal: Int32, _ name: String) {
    // A bridge may get the signal from both its parent and the supervisor.
    if isTerminating { return isBridge ? () : stop(.immediately, name) }
    let isDraining = exchange(&received, with: signal) != nil
    upgrade.interrupt()
    ListeningSockets.release()
    Notify.stopping()
    if !isDraining { stop(signal == SIGUSR1 ? .handover : .shutdown, name) }
  }

  private func reload() {
    log(.notice, "received SIGHUP: log files are opened again")
    reopenLogs()
    do throws(LogSinkFailure) { try (log.sink as? DescriptorLogSink)?.reopen() } catch {
      log(.warning, "the log stays in its present file: \(error)")
    }
    upgrade.forwardReload()
    configuration.reload(on: loop)
  }
}
