import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTelemetry
import Glibc

/// A proxy whose new connections a bridge process can serve.
package protocol BridgedProxy: AnyObject {
  /// Calls back once, with nil if the proxy reaches the cluster, and otherwise with the reason.
  func checkCluster(_ done: @escaping (String?) -> Void)
  /// Its mirror serves clients while the cluster is unreachable. A bridge has no mirror, so it could not.
  var servesDuringOutage: Bool { get }
}

/// Takes an upgrade through its phases, which span two programs of one process. A failure before `draining` leaves everything as it was.
final class Upgrade {
  private enum Phase {
    case idle
    case checking(UpgradeCheck)
    case startingBridge
    case draining
    /// This is the new program, and its bridge may still run.
    case completing
    case stopping
  }

  /// Set for the new program: the ID of its bridge, or 0.
  private static let variable: String = "UPGRADE_BRIDGE_PID"

  /// Nil at a member, and at a proxy that does not serve yet.
  weak var proxy: (any BridgedProxy)?
  /// Called when the program should drain and end. New connections are waiting if it `isUrgent`.
  var onDrain: (_ isUrgent: Bool) -> Void = { _ in }

  private let loop: EventLoop
  private let configuration: LiveConfiguration
  private let log: Log
  private var phase: Phase = .idle { didSet { configuration.setReady(isIdle) } }
  private var bridge: BridgeProcess?
  /// The signals that have arrived since the upgrade read the configuration. The next program must get them too.
  private var pending: Set<Int32> = []

  init(_ loop: EventLoop, _ configuration: LiveConfiguration, log: Log) {
    (self.loop, self.configuration, self.log) = (loop, configuration, log)
    guard let id = Self.inheritedBridge.take() else { return }
    phase = .completing
    if id > 0 { watch(BridgeProcess(inherited: id, loop)) }
  }

  /// Only the main thread uses it.
  private nonisolated(unsafe) static var inheritedBridge: pid_t?

  /// Call it before the first thread starts.
  static func takeEnvironment() {
    inheritedBridge = ProcessEnvironment[variable].flatMap { pid_t($0) }
    unsetenv(variable)
  }

  var isIdle: Bool { if case .idle = phase { true } else { false } }
  var hasBridge: Bool { bridge != nil }

  // MARK: Events

  func request() {
    guard isIdle, bridge == nil else {
      pending.insert(SIGUSR2)
      return log(.notice, "received SIGUSR2: another upgrade will follow the one in progress")
    }
    log(.notice, "received SIGUSR2: checking the configuration with \(InstalledProgram.name)")
    pending = []
    phase = .checking(UpgradeCheck(configuration, loop) { [unowned self] in checked($0) })
  }

  func forwardReload() {
    pending.insert(SIGHUP)
    bridge?.process.send(SIGHUP)
  }

  /// This program accepts clients now.
  func programStarted() {
    guard case .completing = phase else { return }
    if let bridge { bridge.dismiss() } else { complete() }
  }

  /// The program ends for another reason. If that is a change of stage, the next one repeats the upgrade.
  func interrupt() {
    if case .checking = phase { pending.insert(SIGUSR2) }
    cancel()
  }

  private func cancel() {
    if case .checking(let check) = exchange(&phase, with: .stopping) { check.cancel() }
    InstalledProgram.pinnedFiles = [:]
    bridge?.stop()
  }

  /// Call it after the loop has stopped, with the signals blocked.
  func finish() {
    guard case .draining = phase else {
      interrupt()
      // The signal stays blocked until the next stage handles it. A process that exits never does.
      if pending.contains(SIGUSR2) { raise(SIGUSR2) }
      return
    }
    setenv(Self.variable, String(bridge?.process.id ?? 0), 1)
    for signal in pending { raise(signal) }
  }

  // MARK: Steps

  private func checked(_ outcome: UpgradeCheck.Outcome) {
    switch outcome {
    case .refused(let reason): return refuse(reason)
    case .passed: if proxy != nil { return startBridge() }
    }
    ListeningSockets.keep()
    drain(isUrgent: false)
  }

  private func startBridge() {
    phase = .startingBridge
    do {
      let late = "the new program did not start within \(GoDuration.text(Limits.Upgrade.startTimeout))"
      watch(
        try BridgeProcess(
          loop, offered: { [unowned self] in offered($0) }, timedOut: { [unowned self] in refuse(late) }))
      if pending.contains(SIGHUP) { forwardReload() }
    } catch { refuse(error.text) }
  }

  private func watch(_ started: BridgeProcess) {
    bridge = started
    started.process.onExit = { [unowned self, unowned process = started.process] in
      bridgeExited(process.end?.failure ?? "exit status 0")
    }
  }

  /// If the bridge cannot reach the cluster, either the new configuration is wrong or the cluster is down.
  private func offered(_ problem: String?) {
    guard let problem, let proxy else { return handOver() }
    proxy.checkCluster { [weak self, weak bridge] ownProblem in
      guard let self, case .startingBridge = phase, let bridge else { return }
      if ownProblem == nil {
        return refuse("the new program cannot reach the cluster, but the running one can: \(problem)")
      }
      guard proxy.servesDuringOutage else { return handOver() }
      bridge.keepSockets()
      bridge.stop()
      // The exit of the bridge starts the drain.
      phase = .draining
    }
  }

  private func handOver() {
    guard let bridge else { return }
    log(.notice, "process \(bridge.process.id) serves new connections until the upgrade is complete")
    bridge.keepSockets()
    bridge.serve()
    drain(isUrgent: false)
  }

  private func drain(isUrgent: Bool) {
    phase = .draining
    onDrain(isUrgent)
  }

  private func bridgeExited(_ status: String) {
    let wasServing = bridge.take()?.isServing == true
    switch phase {
    case .startingBridge:
      refuse("the new program failed to start (\(status)); its log lines above give the reason")
    case .draining:
      if wasServing { log(.warning, "the bridge process has exited (\(status)), so the drain is cut short") }
      drain(isUrgent: true)
    case .completing: complete()
    case .idle: becomeIdle()
    case .checking, .stopping: break
    }
  }

  private func complete() {
    log(.notice, "upgrade complete: running etcd-swift \(projectVersion)")
    becomeIdle()
  }

  private func refuse(_ reason: String) {
    cancel()
    ReloadStatus.upgradeSucceeded.set(false)
    log(
      .error,
      "upgrade refused: \(reason.dropLast(reason.hasSuffix(".") ? 1 : 0)). The running program keeps serving")
    becomeIdle()
  }

  private func becomeIdle() {
    phase = .idle
    if pending.contains(SIGUSR2), bridge == nil { request() }
  }
}
