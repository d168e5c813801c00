import CEtcdShim
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdPlatform
import EtcdTelemetry

/// The settings that are in effect, and their reload. A file is validated as a whole, and an invalid one changes nothing.
package final class LiveConfiguration {
  package private(set) var settings: any ProgramSettings
  package var isReloading: Bool { record.startedCount > record.finishedCount }

  private let checks: ConfigurationChecks
  private let log: Log
  /// Those of the flags that a reload applies.
  private var reloadable: FlagTraits = .reloadsInMember
  private var apply: (any ProgramSettings, @escaping () -> Void) throws -> Void = { $1() }
  /// Another SIGHUP arrived during a reload, which may have read the file too early for it.
  private var isOutdated: Bool = false
  /// Reloads a file that a flag names, and calls back when it is done.
  private var reloadOtherFile: (EventLoop, @escaping () -> Void) -> Void = { $1() }
  /// Why the reload in progress has rejected files.
  private var errors: [String] = []
  /// What the reload in progress has logged, for `etcd reload`.
  private var reportLines: [String] = []
  /// Stays open until the program ends.
  private let recordFile: Int32 = cshim_memory_file(ReloadRecord.fileName)
  private var record: ReloadRecord = ReloadRecord(programID: WallTime.now().nanoseconds) {
    didSet { record.write(to: recordFile) }
  }

  package init(_ settings: any ProgramSettings, _ checks: ConfigurationChecks, log: Log) {
    (self.settings, self.checks, self.log) = (settings, checks, log)
  }

  /// For a proxy. Otherwise, a reload applies only the log level.
  ///
  /// - Parameter apply: either throws before it has changed anything, or calls `done` when the settings are in effect.
  package func allowReload(_ apply: @escaping (ProxySettings, _ done: @escaping () -> Void) throws -> Void) {
    reloadable = .reloads
    self.apply = { try apply($0.proxySettings, $1) }
  }

  /// Has each reload begin with another file, which is accepted or rejected on its own.
  ///
  /// - Parameter subject: names the content in the log.
  package func alsoReload<Content: Sendable>(
    _ subject: String, read: @escaping @Sendable () throws -> Content, apply: @escaping (Content) -> Void
  ) {
    reloadOtherFile = { [unowned self] loop, done in
      Self.runOffLoop({ Result { try read() } }, loop) { [self] content in
        do {
          apply(try content.get())
          report(.notice, "\(subject) reloaded")
        } catch {
          errors.append("\(subject) not reloaded: \(error)")
          report(.error, "\(subject) not reloaded: \(error). The previous \(subject) stay in effect")
        }
        done()
      }
    }
  }

  /// Reads and checks the configuration on another thread, because files and DNS may block.
  func validate(on loop: EventLoop, _ done: @escaping (ConfigurationChecks.Finding) -> Void) {
    Self.runOffLoop({ [checks, settings] in checks.run(replacing: settings) }, loop, done)
  }

  private static func runOffLoop<Finding: Sendable>(
    _ work: @escaping @Sendable () -> Finding, _ loop: EventLoop, _ done: @escaping (Finding) -> Void
  ) {
    let findings = Inbox<Finding>()
    // The closure keeps the watch until the finding arrives.
    var watch: WakeWatch?
    watch = findings.watch(on: loop) { finding in withExtendedLifetime(watch.take()) { done(finding) } }
    _ = Thread(name: "check-config") { findings.post(work()) }
  }

  /// `etcd reload` waits while this is false, because the result would not come from the program that serves the clients.
  func setReady(_ isReady: Bool) { record.isReady = isReady }

  func reload(on loop: EventLoop) {
    if isReloading { return isOutdated = true }
    record.startedCount += 1
    reloadOtherFile(loop) { [self] in reloadSettings(on: loop) }
  }

  private func reloadSettings(on loop: EventLoop) {
    // Flags and variables cannot change, and a log level that was set at run time must stay.
    guard !settings.configFile.isEmpty else {
      reportLines.append("the process has no --config-file, so its settings are unchanged")
      return finish(refusal: nil, loop)
    }
    validate(on: loop) { [self] finding in
      switch finding.verdict {
      case .invalid(let reason), .conflict(let reason): finish(refusal: reason, loop)
      case .valid(let new, let warnings):
        for warning in warnings { report(.warning, warning) }
        do {
          try adopt(new, loop)
          // An upgrade in progress must not return to the earlier content.
          if !InstalledProgram.pinnedFiles.isEmpty { InstalledProgram.pinnedFiles = finding.files }
        } catch { finish(refusal: "\(error)", loop) }
      }
    }
  }

  private func adopt(_ new: any ProgramSettings, _ loop: EventLoop) throws {
    var merged = settings
    let changes = merged.update(reloadable, from: new)
    let applied = changes.filter { $0.traits.contains(reloadable) }
    let opened =
      try applied.contains { $0.traits.contains(.reopensLog) } ? DescriptorLogSink(merged.logging) : nil
    try apply(merged) { [self] in
      settings = merged
      let sink = log.sink as? DescriptorLogSink
      let before = sink?.level ?? .info
      let level = merged.logging.level
      if let opened { sink?.adopt(opened) }
      // The report is written at the more verbose of the two levels.
      sink?.level = min(before, level)
      if level != before { log(.notice, "the log level is now \(level)") }
      report(applied, ignored: changes.filter { !applied.contains($0) })
      sink?.level = level
      finish(refusal: nil, loop)
    }
  }

  private func report(_ applied: [SettingChange], ignored: [SettingChange]) {
    func list(_ changes: [SettingChange]) -> String { changes.map(\.text).joined(separator: ", ") }
    ReloadStatus.reloadSucceeded.set(errors.isEmpty)
    ReloadStatus.needsRestart.set(!ignored.isEmpty)
    if !ignored.isEmpty {
      report(.warning, "these changes are ignored until a restart or SIGUSR2: \(list(ignored))")
    }
    report(
      .notice,
      "configuration reloaded: "
        + (applied.isEmpty ? "no setting in effect has changed" : "changed \(list(applied))"))
  }

  private func report(_ level: LogLevel, _ line: String) {
    log(level, line)
    reportLines.append(line)
  }

  private func finish(refusal: String?, _ loop: EventLoop) {
    if let refusal {
      ReloadStatus.reloadSucceeded.set(false)
      errors.append("configuration not reloaded: \(refusal)")
      report(.error, "configuration not reloaded: \(refusal). The previous settings stay in effect")
    }
    ReloadStatus.reloadSucceeded.set(errors.isEmpty)
    ReloadStatus.last = .init(time: .now(), error: errors.isEmpty ? nil : errors.joined(separator: "; "))
    var finished = record
    finished.finishedCount += 1
    finished.hasFailed = !exchange(&errors, with: []).isEmpty
    finished.report = exchange(&reportLines, with: []).joined(separator: "\n")
    record = finished
    if exchange(&isOutdated, with: false) { reload(on: loop) }
  }
}
