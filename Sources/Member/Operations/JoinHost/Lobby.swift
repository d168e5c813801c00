import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdHTTP
import EtcdJoin
import EtcdJoinSecret
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRecovery
import EtcdTLS
import EtcdTelemetry
import EtcdTransport
import EtcdWAL
import EtcdWire

/// A process with `--join` that is not running as a member: it has no data, or has not checked yet that it may start with its data.
final class Lobby {
  private enum Machine {
    case candidate(Candidate)
    case check(StartCheck)
    case restored(RestoreCheck)
    case forced(ForceCheck)
  }

  private let settings: Settings
  private let files: JoinFiles
  private let surveyor: Surveyor
  private let ports: WaitingPorts
  private let phases: PhaseTracker
  private let backups: BackupVeto?
  private let restorer: Restorer
  private var dispatcher: OrderDispatcher?
  private let loop: EventLoop
  private let log: Log
  /// Nil once the lobby has decided to leave.
  private var machine: Machine?
  /// As it is on disk.
  private var record: JoinRecord
  private var waiting: WaitLog = WaitLog()
  private var timers: [Timer] = []
  private lazy var lineage: LogLineage = files.readLineage()
  /// Read only if the process stays in the lobby, so that an ordinary restart does not read the WAL twice.
  private var endOfLog: WALSnapshot?
  private var retry: StartRetry
  private var isStandby: Bool = false
  private var hasStoodBy: Bool = false
  /// Called once, with the next stage or the reason why the process must exit.
  private let leave: (Result<Handover, any Error>) -> Void

  init(
    _ settings: Settings, _ target: JoinTarget, _ loop: EventLoop, log: Log,
    leave: @escaping (Result<Handover, any Error>) -> Void
  ) throws {
    self.settings = settings
    self.loop = loop
    self.log = log
    self.leave = leave
    files = JoinFiles(localDisk.value, settings.directory)
    record =
      files.needsRestoreCheck
      ? files.recordOfRestore ?? JoinRecord()
      : files.hasData ? files.recordOfData ?? JoinRecord() : try files.read()
    restorer = Restorer(settings, loop, log: log)
    retry = StartRetry(now: loop.clock)
    let tls = try makePeerTLS(settings, log)
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: tls.client, dialTimeout: Limits.Join.replyTimeout,
      source: settings.peerSource.flatMap { SocketAddress(literal: $0, port: 0) })
    surveyor = try Surveyor(settings, target, dialer, hasData: false, log: log)
    backups = BackupVeto(settings)
    ports = WaitingPorts(settings, loop, log: log)
    phases = PhaseTracker(name: settings.name, isWitness: settings.isWitness)
    dispatcher = try OrderDispatcher(self, settings, loop, dialer: dialer, restorer: restorer, log: log)
    phases.enter(.waiting, waiting.reason)
    try listen(peerTLS: tls.server)
    // Only now is it certain that no other process runs with these settings.
    let next = try switchData()
    restorer.cleanUp()
    if let next {
      loop.post { [unowned self] in finish(.success(next)) }
      return
    }
    if !record.givenUp.isEmpty, files.needsRestoreCheck {
      // The switch was interrupted, so the former members may have accepted writes that the operator has not seen.
      record.givenUp = []
      try files.write(record)
    }
    machine = firstMachine()
    if Handover.received.setsDataAside, files.hasData { try setDataAside(because: "an operator asked for it") }
    timers.append(Timer(loop, every: Limits.Join.busyInterval) { [unowned self] in tick() })
    loop.post { [unowned self] in tick() }
  }

  /// Carries out the switch to restored data, or completes an interrupted one. Returns the next stage if there was one.
  private func switchData() throws -> Handover? {
    let prepared = PreparedData(settings.directory)
    guard Handover.received.installsData || prepared.isCommitted else { return nil }
    do { try prepared.commit(unixSeconds: loop.wallSeconds, log: log) } catch {
      log(.error, "the restore is canceled: \(error)")
      return Handover(to: .lobby)
    }
    try prepared.install()
    // Only a fresh order may displace running members. After a crash, they may have gone on for days, so the `RestoreCheck` applies.
    let displaces = Handover.received.installsData && files.recordOfRestore?.superseded.isEmpty == false
    var next = Handover(to: displaces ? .member : .lobby)
    next.receipt = displaces ? Handover.received.receipt : nil
    return next
  }

  private func listen(peerTLS: TLSContext?) throws {
    var pages = WaitingPages(settings) { [phases] in phases.status() }
    pages.isStandby = { [unowned self] in isStandby }
    pages.allowBootstrap = { [unowned self] in allow($0 ? .forced : .given) }
    pages.recoveryPages = dispatcher?.pages(isPeerPort: false) ?? [:]
    var table = pages.peerTable
    for (path, route) in dispatcher?.pages(isPeerPort: true) ?? [:] { table[path] = route }
    table[Surveyor.path] = surveyor.route { [unowned self] _ in presence }
    try ports.listenForPeers(table, tls: peerTLS)
    ports.peers.start()
    guard JoinStage.current != .proxy else { return }
    try ports.listenForClients(tls: makeTLS(settings, log))
    let standIn = pages.clientStandIn(patience: .zero, then: .refuse, loop, log: log)
    // The clients of a member that merely restarts wait in the backlog. Accepted connections would not survive the change of stage.
    let delay: TimeSpan =
      files.hasData && !Handover.received.preventsStart
      ? Limits.Join.startCheckTime * 2 : .zero
    timers.append(
      Timer(loop, after: delay) { [unowned self] in
        loadEndOfLog()
        ports.clients.start(standIn: standIn)
      })
  }

  private func loadEndOfLog() { if files.hasData, endOfLog == nil { endOfLog = files.readEndOfLog() } }

  private func firstMachine() -> Machine {
    guard files.hasData else { return newCandidate() }
    let failure = Handover.received.failure
    if files.needsRestoreCheck, failure == nil { return .restored(RestoreCheck(surveyor.base)) }
    if settings.mayForce, failure == nil {
      let end = files.readEndOfLog()
      var base = surveyor.base
      (base.lastTerm, base.lastIndex, endOfLog) = (end.term, end.index, end)
      return .forced(ForceCheck(base, record, now: loop.clock))
    }
    var check = StartCheck(
      surveyor.base, record, wasRemoved: JoinStage.current == .removed, twin: Handover.received.twin,
      now: loop.clock)
    check.failure = failure
    return .check(check)
  }

  private func newCandidate(shunning cluster: ClusterKey? = nil) -> Machine {
    var candidate = Candidate(
      surveyor.base, stored: record, size: settings.join.clusterSize, needsConsent: settings.join.needsInit,
      seed: System.random(in: 1...UInt64.max), now: loop.clock)
    candidate.shunned = cluster.map { ($0, loop.clock + Limits.Join.retryTime) }
    return .candidate(candidate)
  }

  private var presence: Presence? {
    guard var own = presenceOfMachine else { return nil }
    (own.activity, own.isRestoring) = (waiting.reason, restorer.isInstalling)
    if own.stage != .empty { (own.superseded, own.receipt) = (record.superseded, record.receipt) }
    if restorer.isBusy { own.veto = "it is being restored" }
    if own.stage != .empty, let endOfLog { (own.lastTerm, own.lastIndex) = (endOfLog.term, endOfLog.index) }
    return own
  }

  private var presenceOfMachine: Presence? {
    switch machine {
    case .candidate(let candidate): candidate.presence(now: loop.now)
    case .check(let check): check.presence
    case .restored(let check): check.presence
    case .forced(let check): check.presence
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
    guard dispatcher?.isLeaving == false else { return }
    isStandby = false
    do {
      switch machine {
      case .candidate(let candidate): try step(candidate)
      case .check(let check): try step(check)
      case .restored(let check): step(check)
      case .forced(let check): try step(check)
      case nil: break
      }
    } catch { finish(.failure(error)) }
    phases.enter(.waiting, waiting.reason)
    if let presence { surveyor.poll(as: presence, known: record.addresses) }
  }

  func stop() { restorer.stop() }

  private func enter(_ stage: JoinStage, _ routes: PeerRoutes = PeerRoutes()) {
    var handover = Handover(to: stage)
    handover.routes = routes
    finish(.success(handover))
  }

  private func finish(_ result: Result<Handover, any Error>) {
    machine = nil
    surveyor.stop()
    leave(result)
  }

  private func save(_ new: JoinRecord) throws {
    // A directory that has nothing to remember stays empty, so that Go's tools can restore a snapshot into it.
    guard new != record,
      new.cluster != nil || new.knownCluster != nil || new.membership != nil || record.membership != nil
    else {
      return
    }
    try localDisk.value.makeDirectories(settings.directory.member)
    try files.write(new)
    record = new
  }

  private func step(_ former: Candidate) throws {
    guard !restorer.isBusy else {
      return waiting.note("this member is being restored", now: loop.now, .notice, log)
    }
    if localDisk.value.hasWAL(in: settings.directory.wal),
      (try? localDisk.value.exists(settings.directory.snap + "/db")) == true
    {
      log(.notice, "data has appeared in \(settings.dataDirectory)")
      return enter(.lobby)
    }
    var candidate = former
    let isRunning = !Candidate.membersUnderName(surveyor.survey, now: loop.now).isEmpty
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
      enter(.member)
    }
  }

  private func standBy(_ reason: String) {
    isStandby = true
    waiting.note(reason, now: loop.now, .info, log)
    guard !exchange(&hasStoodBy, with: true), JoinStage.current != .proxy else { return }
    // `systemctl start` would otherwise block until a voter fails.
    if settings.isStandbyProxy { enter(.proxy) } else { Notify.ready() }
  }

  private func step(_ former: RestoreCheck) {
    var check = former
    guard let reason = check.step(surveyor.survey, now: loop.clock) else { return enter(.member) }
    machine = .restored(check)
    let isInterrupted = check.presence.stage == .sidelined && !record.superseded.isEmpty
    let advice =
      isInterrupted
      ? "`etcdctl cluster restore` was interrupted, and completes if you repeat it. Until then, " : ""
    waiting.note(advice + reason, now: loop.now, .warning, log)
  }

  private func step(_ former: StartCheck) throws {
    var check = former
    let step = check.step(surveyor.survey, now: loop.clock) {
      LogLineage(text: $0.lineage)?.contradicts(lineage) == true
    }
    machine = .check(check)
    switch step {
    case .wait(let reason):
      waiting.note(reason, now: loop.now, .warning, log)
      if check.failure != nil, retry.isDue(roll, now: loop.now) { enter(.lobby) }
    case .start: enter(.member, check.routes)
    case .setAside(let reason):
      if reason != StartCheck.restoreReason { LostWrites.prepare(settings, log: log) }
      try setDataAside(because: reason)
    }
  }

  private func step(_ former: ForceCheck) throws {
    var check = former
    let step = check.step(surveyor.survey, now: loop.clock)
    machine = .forced(check)
    switch step {
    case .wait(let reason): return waiting.note(reason, now: loop.now, .warning, log)
    case .force: return enter(.member, check.routes)
    case .ignore(let leader):
      log(.warning, "--force-new-cluster is ignored, because \(leader) leads this member's cluster")
    case .yield(let other):
      guard record.cluster != nil || record.membership != nil else {
        throw JoinFailure(
          "--force-new-cluster is refused, because it would form a second cluster beside \(other)")
      }
      var next = record
      next.yieldedTo = other
      try save(next)
    }
    try ForceMarker(localDisk.value, settings.directory).set()
    machine = firstMachine()
  }

  private func setDataAside(because reason: String) throws {
    let place: String
    do { place = try files.setAside(unixSeconds: loop.wallSeconds, because: reason) } catch {
      return waiting.note(
        "this member's data must be set aside, because \(reason), but \(error)", now: loop.now, .error, log)
    }
    var next = record.withoutData
    next.knownCluster = next.knownCluster ?? "unknown"
    next.events = ["set its earlier data aside in \(place), because \(reason)"]
    log(.warning, "this member " + next.events[0])
    let former = Handover.received.leavesCluster ? record.cluster : nil
    try save(next)
    machine = newCandidate(shunning: former)
  }
}

extension Lobby: OrderTaker {
  var roll: RollCall { RollCall(presence ?? surveyor.base, surveyor.survey, now: loop.clock) }

  /// The lobby has no membership by which to ask programs that do not take part in `--join`.
  func examine(_ done: @escaping (RollCall, Safety.Hazard?) -> Void) {
    loadEndOfLog()
    var roll = roll
    roll.allowForForeigners(in: surveyor.survey, now: loop.clock)
    done(roll, nil)
  }

  func obey(_ handover: Handover) {
    guard machine != nil else { return }
    var next = record
    if handover.recoveryBump != nil { next.supersedeOwnHistory(receipt: handover.receipt) }
    finish(Result { try save(next) }.map { handover })
  }
}

extension Settings {
  /// `--force-new-cluster` is set, and the previous start did not have it.
  var mayForce: Bool { forceNewCluster && !ForceMarker(localDisk.value, directory).isSet }
}
