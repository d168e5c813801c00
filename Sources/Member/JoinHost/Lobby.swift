import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdJoin
import EtcdMonitoring
import EtcdPeers
import EtcdRecovery
import EtcdStorage
import EtcdTLS
import EtcdTelemetry
import EtcdTransport

/// A process with `--join` that is not running as a member: it has no data, or has not checked yet that it may start with its data.
final class Lobby {
  private enum Machine {
    case candidate(Candidate)
    case check(StartCheck)
    case restored(RestoreCheck)
  }

  private let settings: Settings
  private let files: JoinFiles
  private let surveyor: Surveyor
  private let ports: WaitingPorts
  private let phases: PhaseTracker
  private let backups: BackupVeto?
  private let loop: EventLoop
  private let log: Log
  /// Nil once the lobby has decided to leave.
  private var machine: Machine?
  /// As it is on disk.
  private var record: JoinRecord
  private var waiting: WaitLog = WaitLog()
  private var timers: [Timer] = []
  private lazy var lineage: LogLineage = files.readLineage()
  private var isStandby: Bool = false
  private var hasStoodBy: Bool = false
  /// Called once, with the next stage or the reason why the process must exit.
  private let leave: (Result<JoinStage, any Error>) -> Void

  init(
    _ settings: Settings, _ target: JoinTarget, _ loop: EventLoop, log: Log,
    leave: @escaping (Result<JoinStage, any Error>) -> Void
  ) throws {
    self.settings = settings
    self.loop = loop
    self.log = log
    self.leave = leave
    files = JoinFiles(SystemDisk(), settings.directory)
    let isRestored = files.isRestoredAlone
    record = isRestored ? JoinRecord() : try files.read()
    let tls = try makePeerTLS(settings, log)
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: tls.client, dialTimeout: Limits.Join.replyTimeout,
      source: settings.peerSource.flatMap { SocketAddress(literal: $0, port: 0) })
    surveyor = try Surveyor(settings, target, dialer, hasData: false, log: log)
    backups = BackupVeto(settings)
    ports = WaitingPorts(settings, loop, log: log)
    phases = PhaseTracker(name: settings.name, isWitness: settings.isWitness)
    machine =
      if isRestored {
        .restored(RestoreCheck(surveyor.base))
      } else if files.hasData {
        .check(StartCheck(surveyor.base, record, wasRemoved: JoinStage.current == .removed, now: loop.clock))
      } else {
        newCandidate()
      }
    phases.enter(.waiting, waiting.reason)
    try listen(peerTLS: tls.server)
    timers.append(Timer(loop, every: Limits.Join.busyInterval) { [unowned self] in tick() })
    loop.post { [unowned self] in tick() }
  }

  private func listen(peerTLS: TLSContext?) throws {
    var pages = WaitingPages(settings) { [phases] in phases.status() }
    pages.isStandby = { [unowned self] in isStandby }
    pages.allowBootstrap = { [unowned self] in allow($0 ? .forced : .given) }
    var table = pages.peerTable
    table[Surveyor.path] = surveyor.route { [unowned self] _ in presence }
    try ports.listenForPeers(table, tls: peerTLS)
    ports.peers.start()
    guard JoinStage.current != .proxy else { return }
    try ports.listenForClients(tls: makeTLS(settings, log))
    let standIn = pages.clientStandIn(patience: .zero, then: .refuse, loop, log: log)
    // The clients of a member that merely restarts wait in the backlog. Accepted connections would not survive the change of stage.
    let delay: TimeSpan = files.hasData ? Limits.Join.startCheckTime * 2 : .zero
    timers.append(Timer(loop, after: delay) { [ports] in ports.clients.start(standIn: standIn) })
  }

  private func newCandidate() -> Machine {
    .candidate(
      Candidate(
        surveyor.base, stored: record, size: settings.join.clusterSize, needsConsent: settings.join.needsInit,
        seed: .random(in: 1 ... .max), now: loop.clock))
  }

  private var presence: Presence? {
    switch machine {
    case .candidate(let candidate): candidate.presence(now: loop.now)
    case .check(let check): check.presence
    case .restored(let check): check.presence
    case nil: nil
    }
  }

  private func allow(_ consent: Presence.Consent) {
    guard case .candidate(var candidate) = machine else { return }
    candidate.allow(consent, now: loop.now)
    machine = .candidate(candidate)
    surveyor.survey.hurry(now: loop.now)
  }

  private func tick() {
    isStandby = false
    do {
      switch machine {
      case .candidate(let candidate): try step(candidate)
      case .check(let check): try step(check)
      case .restored(let check): step(check)
      case nil: break
      }
    } catch { finish(.failure(error)) }
    phases.enter(.waiting, waiting.reason)
    if let presence { surveyor.poll(as: presence.id, known: record.addresses) }
  }

  private func finish(_ result: Result<JoinStage, any Error>) {
    machine = nil
    surveyor.stop()
    leave(result)
  }

  private func save(_ new: JoinRecord) throws {
    // A directory that has nothing to remember stays empty, so that a backup can be restored into it.
    guard new != record, new.knownCluster != nil || new.membership != nil || record.membership != nil else {
      return
    }
    try SystemDisk().makeDirectories(settings.directory.member)
    try files.write(new)
    record = new
  }

  private func step(_ former: Candidate) throws {
    if WAL.exists(SystemDisk(), in: settings.directory.wal),
      (try? SystemDisk().exists(settings.directory.snap + "/db")) == true
    {
      log(.notice, "data has appeared in \(settings.dataDirectory)")
      return finish(.success(.lobby))
    }
    var candidate = former
    let isRunning = surveyor.survey.others(now: loop.now).contains { $0.presence.stage != .empty }
    if !isRunning { candidate.veto = backups?.current(now: loop.now) }
    let step = candidate.step(surveyor.survey, now: loop.clock)
    try save(candidate.record)
    machine = .candidate(candidate)
    switch step {
    case .wait(let reason):
      let copy = isRunning ? nil : files.copies.last.map { ". This member keeps earlier data in \($0)" }
      waiting.note(reason + (copy ?? ""), now: loop.now, .warning, log)
    case .standBy(let reason): standBy(reason)
    case .start:
      let names = (record.membership?.seats ?? []).map(\.title).sorted().joined(separator: ", ")
      log(
        .notice,
        record.membership?.isNewCluster == true
          ? "bootstrapping a cluster of \(names)" : "joining the cluster of \(names) as a learner")
      finish(.success(.member))
    }
  }

  private func standBy(_ reason: String) {
    isStandby = true
    waiting.note(reason, now: loop.now, .info, log)
    guard !exchange(&hasStoodBy, with: true), JoinStage.current != .proxy else { return }
    // `systemctl start` would otherwise block until a voter fails.
    if settings.isStandbyProxy { finish(.success(.proxy)) } else { Notify.ready() }
  }

  private func step(_ former: RestoreCheck) {
    var check = former
    guard let reason = check.step(surveyor.survey, now: loop.clock) else { return finish(.success(.member)) }
    machine = .restored(check)
    waiting.note(reason, now: loop.now, .warning, log)
  }

  private func step(_ former: StartCheck) throws {
    var check = former
    let step = check.step(surveyor.survey, now: loop.clock) {
      LogLineage(text: $0.lineage)?.contradicts(lineage) == true
    }
    machine = .check(check)
    switch step {
    case .wait(let reason): waiting.note(reason, now: loop.now, .warning, log)
    case .start: finish(.success(.member))
    case .setAside(let reason):
      let place: String
      do { place = try files.setAside(unixSeconds: loop.wallSeconds) } catch {
        return waiting.note(
          "this member's data must be set aside, because \(reason), but \(error)", now: loop.now, .error, log)
      }
      var next = record.withoutData
      next.events = ["set its earlier data aside in \(place), because \(reason)"]
      log(.warning, "this member " + next.events[0])
      try save(next)
      machine = newCandidate()
    }
  }
}
