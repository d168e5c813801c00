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
    case takeover(TakeoverCheck)
    case pledged(PledgeCheck)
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
    let stored = try files.read()
    record =
      files.needsRestoreCheck
      ? files.recordOfRestore ?? JoinRecord() : files.hasData ? files.recordOfData ?? JoinRecord() : stored
    restorer = Restorer(settings, loop, log: log)
    retry = StartRetry(now: loop.clock)
    let tls = try makePeerTLS(settings, log)
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: tls.client, dialTimeout: Limits.Join.replyTimeout,
      source: settings.peerSource.flatMap { SocketAddress(literal: $0, port: 0) })
    surveyor = try Surveyor(settings, target, dialer, hasData: false)
    backups = BackupVeto(settings)
    ports = WaitingPorts(settings, loop, log: log)
    phases = PhaseTracker(name: settings.name, isWitness: settings.isWitness)
    dispatcher = try OrderDispatcher(self, settings, loop, dialer: dialer, restorer: restorer, log: log)
    phases.enter(.waiting, waiting.reason)
    try listen(peerTLS: tls.server)
    // Only now is it certain that no other process runs with these settings.
    if PreparedData(settings.directory).isCommitted {
      let next = try switchData()
      loop.post { [unowned self] in finish(.success(next)) }
      return
    }
    if !Handover.received.installsData { restorer.cleanUp() }
    if let pledge = Handover.received.pledge { try store(pledge) }
    machine = firstMachine()
    if Handover.received.setsDataAside, files.hasData { try setDataAside(because: "an operator asked for it") }
    timers.append(Timer(loop, every: Limits.Join.busyInterval) { [unowned self] in tick() })
    loop.post { [unowned self] in tick() }
  }

  /// Carries out the switch to restored data, or completes an interrupted one. Returns the next stage.
  private func switchData() throws -> Handover {
    let prepared = PreparedData(settings.directory)
    if files.hasData, !prepared.isCommitted { LostWrites.prepare(settings, log: log) }
    do { try prepared.commit(unixSeconds: loop.wallSeconds, log: log) } catch {
      log(.error, "the restore is canceled: \(error)")
      restorer.cleanUp()
      return Handover(to: .lobby)
    }
    try prepared.install()
    restorer.cleanUp()
    // Only a fresh order may displace running members. After a crash, they may have gone on for days, so the `RestoreCheck` applies.
    var next = Handover(to: Handover.received.installsData ? .member : .lobby)
    next.receipt = Handover.received.receipt
    return next
  }

  private func listen(peerTLS: TLSContext?) throws {
    var pages = WaitingPages(settings) { [phases] in phases.status() }
    pages.isStandby = { [unowned self] in isStandby }
    let bootstrap = try BootstrapGate(settings) { [unowned self] consent in
      allow(consent)
      return waiting.reason
    }
    pages.recoveryPages = dispatcher?.pages(isPeerPort: false) ?? [:]
    pages.recoveryPages[BootstrapGate.path] = bootstrap.route(isPeerPort: false)
    var table = pages.peerTable
    for (path, route) in dispatcher?.pages(isPeerPort: true) ?? [:] { table[path] = route }
    table[BootstrapGate.path] = bootstrap.route(isPeerPort: true)
    table[Surveyor.path] = surveyor.route { [unowned self] _ in presence }
    try ports.listenForPeers(table, tls: peerTLS)
    ports.peers.recognizePeers(by: surveyor)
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
    if let order = Handover.received.takeover {
      var own = stoppedPresence
      own.process = order.process
      return .takeover(
        TakeoverCheck(own, order.takeover, order.fence, isForced: order.isForced, now: loop.clock))
    }
    if !record.pledges.isEmpty, !files.hasData || !settings.mayForce {
      return .pledged(PledgeCheck(stoppedPresence, now: loop.clock))
    }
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

  /// While a takeover keeps this process out of Raft.
  private var stoppedPresence: Presence {
    var own = surveyor.base
    own.stage = files.hasData ? .sidelined : .empty
    own.id = record.id
    own.cluster = files.hasData ? record.cluster : nil
    own.size = files.hasData ? record.size : ClusterSize(settings.join.clusterSize)
    own.knownCluster = record.knownCluster
    own.veto = "the cluster is being restored or recovered"
    own.pledges = record.pledges
    own.known = record.known
    return own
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
    own.activity = waiting.reason
    if own.stage != .empty { (own.superseded, own.receipt) = (record.superseded, record.receipt) }
    own.ticket = record.ticket
    own.known = record.known
    own.dropped = record.dropped
    own.canPledge =
      own.takeover == nil && !own.isForcing && (own.stage == .empty || own.cluster?.history != nil)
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
    case .takeover(let check): check.presence
    case .pledged(let check): check.presence
    case nil: nil
    }
  }

  private func allow(_ consent: Presence.Consent) {
    if consent == .forced, case .pledged = machine, !files.hasData {
      try? release(record.pledges.map(\.ticket))
    }
    guard case .candidate(var candidate) = machine else { return }
    candidate.allow(consent, now: loop.now)
    machine = .candidate(candidate)
    surveyor.survey.hurry(now: loop.now)
  }

  private func tick() {
    guard dispatcher?.isLeaving == false else { return }
    isStandby = false
    do {
      if let takeover = presence.flatMap({ surveyor.survey.takeover(naming: $0, now: loop.clock) }) {
        try store(takeover)
        machine = .pledged(PledgeCheck(stoppedPresence, now: loop.clock))
      }
      switch machine {
      case .takeover(let check): try step(check)
      case .pledged(let check): try step(check)
      case .candidate(let candidate): try step(candidate)
      case .check(let check): try step(check)
      case .restored(let check): step(check)
      case .forced(let check): try step(check)
      case nil: break
      }
    } catch { finish(.failure(error)) }
    phases.enter(.waiting, waiting.reason)
    let parties = record.pledges.flatMap(\.coordinator.peerURLs) + (Handover.received.takeover?.addresses ?? [])
    if let presence { surveyor.poll(as: presence, known: record.addresses + parties) }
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
        || new.pledges != record.pledges
    else {
      return
    }
    try localDisk.value.makeDirectories(settings.directory.member)
    try files.write(new)
    record = new
  }

  private func store(_ pledge: Takeover) throws {
    guard !files.hasData || record.cluster?.history != nil else { return }
    var next = record
    next.pledges.append(pledge)
    try save(next)
  }

  private func release(_ tickets: [UInt64]) throws {
    var next = record
    next.pledges.removeAll { tickets.contains($0.ticket) }
    try save(next)
    machine = firstMachine()
  }

  private func step(_ check: PledgeCheck) throws {
    switch check.step(surveyor.survey, now: loop.clock) {
    case .wait(let reason): waiting.note(reason, now: loop.now, .warning, log)
    case .follow(let successor, let reason): try setDataAside(because: reason, following: successor)
    case .release(let ticket):
      log(.notice, "the restore or recovery for which this member has stopped was canceled")
      try release([ticket])
    }
  }

  private func step(_ former: TakeoverCheck) throws {
    // See `PledgeCheck.hasWithdrawn`.
    if !files.hasData, record.ticket != nil {
      var next = record
      next.ticket = nil
      try save(next)
    }
    var check = former
    let step = check.step(surveyor.survey, now: loop.clock)
    machine = .takeover(check)
    switch step {
    case .wait(let reason): waiting.note(reason, now: loop.now, .warning, log)
    case .resume: enter(.lobby)
    case .commit: finish(.success(try Handover.received.installsData ? switchData() : commitRecovery()))
    }
  }

  private func commitRecovery() throws -> Handover {
    let received = Handover.received
    var next = record
    next.supersedeOwnHistory(receipt: received.receipt)
    next.ticket = received.takeover?.takeover.ticket
    next.dropped = received.takeover?.dropped ?? []
    try save(next)
    var handover = Handover(to: .member)
    handover.recoveryBump = received.recoveryBump
    handover.recoveryRevision = received.recoveryRevision
    handover.receipt = received.receipt
    return handover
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
    guard
      let reason = check.step(
        surveyor.survey, hasStopped: record.isUncontested ? record.superseded : nil, now: loop.clock)
    else {
      return enter(.member)
    }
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
    case .setAside(let reason): try setDataAside(because: reason)
    case .follow(let successor, let reason): try setDataAside(because: reason, following: successor)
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

  /// - Parameter successor: a member of the timeline that has replaced this one.
  private func setDataAside(because reason: String, following successor: Presence? = nil) throws {
    var next = record.withoutData
    next.knownCluster = next.knownCluster ?? "unknown"
    if files.hasData {
      LostWrites.prepare(settings, log: log)
      let place: String
      do { place = try files.setAside(unixSeconds: loop.wallSeconds, because: reason) } catch {
        return waiting.note(
          "this member's data must be set aside, because \(reason), but \(error)", now: loop.now, .error, log)
      }
      next.events = ["set its earlier data aside in \(place), because \(reason)"]
      log(.warning, "this member " + next.events[0])
    }
    if let successor {
      next.ticket = successor.ticket
      next.addresses += successor.peerURLs.filter { !record.addresses.contains($0) }
      next.note(membershipOf: successor)
    }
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
    if machine != nil { finish(.success(handover)) }
  }
}

extension Settings {
  /// `--force-new-cluster` is set, and the previous start did not have it.
  var mayForce: Bool { forceNewCluster && !ForceMarker(localDisk.value, directory).isSet }
}
