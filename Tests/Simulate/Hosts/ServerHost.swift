import EtcdBase
import EtcdConfig
import EtcdJoinHost
import EtcdLaunch
import EtcdLifecycle
import EtcdMemoryStore
import EtcdPlatform
import EtcdServer
import EtcdTelemetry
import EtcdWire
import Glibc

/// A machine that runs `etcd`, and the supervisor that restarts it.
class ServerHost {
  let machine: Machine
  private(set) var process: SimulatedProcess?
  private(set) var starts: Int = 0
  private(set) var startedAt: Instant = now
  /// It was sent SIGTERM.
  private(set) var isStopping: Bool = false
  /// It is not started again.
  var isRetired: Bool = false
  /// It was restarted after its wall clock had jumped.
  private(set) var isRestartedAfterJump: Bool = false
  private(set) var returned: ReturnedRevisions = ReturnedRevisions()
  /// The end of its log.
  private(set) var lines: [String] = []

  init(_ name: String) {
    machine = Machine(name)
    machine.files.merge(Certificate.files) { $1 }
    machine.files[Options.tokenKeyPath] = "the key that signs tokens"
  }

  var name: String { machine.name }
  var isRunning: Bool { process?.isPaused == false }
  /// It runs, and is not about to be paused.
  var keepsRunning: Bool { isRunning && process?.pausesInTurn == false }
  var hostName: String { world.plan.usesNames ? machine.hostName : listenHost }
  var listenHost: String { addressText(machine.ip) }
  var address: String { listenHost + ":2379" }

  // Subclasses override these.
  var traits: Traits { Traits() }
  /// The endpoint that proxies are given.
  var proxiedURL: String { hostName + ":2379" }
  var arguments: [String] { [] }
  /// Whether the manual lets the process exit by itself now, although its disk works.
  var mayExit: Bool { false }
  /// The age of a mirror's copy after a restart depends on the wall clock.
  var mayMisjudgeAge: Bool { false }
  /// Runs in the main thread of a new process.
  func prepare() {}
  func processEnded() {}

  // MARK: The supervisor

  func start() {
    guard process == nil, !isRetired else { return }
    machine.hasPower = true
    isRestartedAfterJump = starts > 0 && machine.wallError != .zero
    starts += 1
    startedAt = now
    isStopping = false
    returned = ReturnedRevisions()
    world.noteDisturbance()
    say("\(name) starts: etcd \(arguments.joined(separator: " "))")
    execute(arguments, variables: [:])
  }

  /// Runs one program. With `--join`, a process executes another for each of its stages, and passes on only its environment.
  private func execute(_ arguments: [String], variables: [String: String]) {
    let process = SimulatedProcess(on: machine, variables: variables)
    self.process = process
    process.onExit = { [self] reason in exited(because: reason, hasDiskFailed: process.disk.hasFailed) }
    process.spawn { [self] in
      ConfigInput.source.value = { self.input(arguments) }
      Knob.settings.value = world.plan.knobs
      Restorer.launcher.value = process.launchRestore
      prepare()
      let end = SimulatedServer(host: self).launch()
      if end == .nextStage, !isStopping, let variables = ProcessEnvironment.replacement.value {
        process.onExit = { [self] _ in
          processEnded()
          execute(arguments, variables: variables)
        }
      }
      process.exit(because: "\(end)")
    }
  }

  private func input(_ arguments: [String]) -> ConfigInput {
    let files = machine.files
    var input = ConfigInput(
      arguments: arguments, environment: [], now: WallTime.now(),
      readFile: { path in
        files[path].map { .success($0.bytes) } ?? .failure(ConfigInput.FileFailure("\(path) does not exist"))
      },
      defaultHost: { .none(reason: "could not find default route") })
    input.hostAddress = { [listenHost] in listenHost }
    input.mayExist = { [machine] in machine.drive.content.inodes[$0] != nil }
    return input
  }

  private func exited(because reason: String, hasDiskFailed: Bool) {
    say("\(name) exits: \(reason)")
    expect(
      isStopping || hasDiskFailed || mayExit,
      "\(name) exits without a cause: \(reason)\n\(lines.joined(separator: "\n"))")
    counts.add("exits")
    ended(restartAfter: isStopping ? chance.span(upTo: .seconds(2)) : .seconds(1))
  }

  func kill(
    losesPower: Bool, downFor downtime: TimeSpan = chance.span(upTo: .seconds(chance.among(3, 3, 3, 30)))
  ) {
    guard let process else { return }
    say("\(name) \(losesPower ? "loses power" : "is killed")")
    process.kill(losesPower: losesPower)
    if losesPower {
      machine.hasPower = false
      machine.drive.content.losePower(&chance)
    }
    ended(restartAfter: downtime)
  }

  /// Sends SIGTERM.
  func stop() {
    guard let process, !isStopping else { return }
    isStopping = true
    if !process.network.raise(signal: SIGTERM) { kill(losesPower: false) }
  }

  private func ended(restartAfter downtime: TimeSpan) {
    process = nil
    world.noteDisturbance()
    processEnded()
    world.nemesis.later(downtime) { [self, starts] in if self.starts == starts { start() } }
  }

  // MARK: Observations

  func log(_ line: String) {
    say("\(name) | \(line)")
    if lines.count == 12 { lines.removeFirst() }
    lines.append("  \(name) | \(now.text) \(line)")
  }

  /// A write has returned this revision.
  func noteWrite(at revision: Int64, _ attempt: Attempt) {
    if attempt.starts == starts, traits.hasMirror { returned.written = max(returned.written, revision) }
  }

  /// A read has returned this header.
  func checkOrder(of header: ResponseHeader, isFromMirror: Bool, isSerializable: Bool, _ attempt: Attempt) {
    guard attempt.starts == starts, !traits.usesLeasing else { return }
    let revision = header.revision
    let earlier = attempt.returned
    expect(
      !traits.ordersReads || revision >= earlier.read,
      "\(attempt) reads revision \(revision) after \(earlier.read), despite --serializable-ordering")
    returned.read = max(returned.read, revision)
    guard isFromMirror else { return }
    let isStale = header.staleSeconds > 0
    let floor = isStale ? earlier.outageFloor : max(earlier.read, earlier.written)
    expect(revision >= floor, "\(attempt) reads revision \(revision) from the mirror after \(floor)")
    returned.noteMirroredRead(at: revision, confirmedAt: isStale || isSerializable ? nil : attempt.sentAt)
  }
}

/// What `etcd` takes from its real process.
private struct SimulatedServer: ServerProcess, LogSink, @unchecked Sendable {
  let host: ServerHost

  func write(output: String) { if !output.isEmpty { host.log(output) } }
  func write(errors: String) { write(output: errors) }
  func openLog(_ settings: LogSettings, notes: [ConfigNote]) -> Log { Log(self, package: "etcdmain") }
  static func obstacles(to settings: any ProgramSettings) -> (found: [String], remarks: [String]) { ([], []) }
  func obstacle(toWritingIn path: String) -> String? { nil }

  // A quiet run formats the same lines as a loud one, so both have the same trace.
  func accepts(_ level: LogLevel, package: String) -> Bool { level >= .info }
  func write(_ level: LogLevel, package: String, message: String, fields: [LogField]) {
    host.log("\(level) \(package): \(message)")
  }
}
