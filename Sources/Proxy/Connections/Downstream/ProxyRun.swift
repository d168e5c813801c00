import EtcdBase
import EtcdCertificateExpiry
import EtcdConfig
import EtcdEvent
import EtcdLifecycle
import EtcdPlatform
import EtcdTelemetry
import EtcdTransport
import Glibc

/// Starts something else on a proxy's loop. It may call `restart` to drain the proxy and execute the program again.
package typealias ProxyCompanion = (EventLoop, _ restart: @escaping () -> Void) throws -> Void

/// Runs a proxy until a signal ends it.
///
/// - Parameter companion: cannot run in two processes at once, so a proxy that has one is upgraded without a bridge.
package func runProgram(
  _ configuration: LiveConfiguration, _ certificates: [CertificateUse], log: Log, companion: ProxyCompanion?,
  make: (EventLoop) throws -> any ProxyProgram
) throws -> ProgramEnd {
  signal(SIGPIPE, SIG_IGN)
  HeldSignals.hold()
  let loop = EventLoop()
  defer { loop.close() }
  let program = try make(loop)
  let expiry = CertificateWatch(loop, certificates, log: log)
  program.metrics?.add { text in
    for status in ReloadStatus.all { text.gauge(status.name, status.help, status.value) }
    expiry.appendMetrics(to: &text)
  }
  let run = ProxyRun(program, loop, configuration, isBridged: companion == nil, log: log)
  try companion?(loop, run.signals.restart)
  return try withExtendedLifetime(expiry, run.untilEnd)
}

/// Decides when a proxy begins to accept clients, and how long it may drain.
private final class ProxyRun {
  private let program: any ProxyProgram
  private let loop: EventLoop
  private let configuration: LiveConfiguration
  private let isBridged: Bool
  private let log: Log
  private(set) lazy var signals: ProgramSignals = ProgramSignals(
    loop, configuration, log, reopenLogs: program.reopenLogs
  ) {
    [unowned self] in stop($0, signal: $1)
  }
  private var failure: (any Error)?
  private var isServing: Bool = false
  private var isStopping: Bool = false
  /// The pending retry, delay or timeout. Each phase replaces the timer of the previous one.
  private var timer: Timer?

  init(
    _ program: any ProxyProgram, _ loop: EventLoop, _ configuration: LiveConfiguration, isBridged: Bool,
    log: Log
  ) {
    (self.program, self.loop, self.configuration, self.isBridged, self.log) = (
      program, loop, configuration, isBridged, log
    )
  }

  func untilEnd() throws -> ProgramEnd {
    let hasPredecessor = signals.hasBridge || BridgeChannel.toParent != nil
    program.prepare { [self] error in
      failure = error
      if error != nil { return loop.post(loop.stop) }
      if hasPredecessor { warmUp(until: loop.clock + Limits.Upgrade.connectTime) } else { start() }
    }
    loop.run()
    let end = signals.finish()
    program.close()
    if let failure { throw failure }
    return end
  }

  // MARK: Start

  /// The previous program still serves, so this one takes no client before it has a connection to the cluster and its final settings.
  private func warmUp(until deadline: Instant) {
    program.checkCluster { [self] problem in
      if isStopping { return }
      if problem != nil || configuration.isReloading, loop.now < deadline {
        timer = Timer(loop, after: Limits.Upgrade.pollInterval * 10) { [unowned self] in warmUp(until: deadline)
        }
      } else if let parent = BridgeChannel.toParent {
        parent.offer(problem: problem, on: loop, start)
      } else {
        start()
      }
    }
  }

  private func start() {
    if isStopping { return }
    isServing = true
    program.start()
    Notify.ready()
    if BridgeChannel.toParent == nil { PortMarks.set(by: configuration.settings.commandName) }
    signals.started(isBridged ? program : nil)
    ProgramPages.releaseAfterStart(loop)
  }

  // MARK: End

  private func stop(_ reason: ProgramSignals.Stop, signal: String) {
    let times = configuration.settings.proxySettings.drain
    let wasStopping = exchange(&isStopping, with: true)
    if reason == .immediately || wasStopping { return loop.stop() }
    guard reason == .shutdown else {
      log(.notice, "draining the connections of process \(getpid()) for the upgrade")
      return drain(
        within: reason == .handover ? times.timeout : Limits.Upgrade.outageDrainTime, isHandover: true)
    }
    log(.notice, "received signal; shutting down", LogField("signal", signal))
    ProbePages.isShuttingDown.value = true
    guard isServing, times.delay > .zero else { return drain(within: times.timeout, isHandover: false) }
    timer = Timer(loop, after: times.delay) { [unowned self] in drain(within: times.timeout, isHandover: false)
    }
  }

  private func drain(within timeout: TimeSpan, isHandover: Bool) {
    timer = Timer(loop, after: timeout) { [unowned self] in end() }
    program.drain(isHandover: isHandover) { [self] in end() }
  }

  private func end() {
    guard signals.mustWaitForBridge else { return loop.stop() }
    timer = Timer(loop, after: Limits.Upgrade.pollInterval) { [unowned self] in end() }
  }
}
