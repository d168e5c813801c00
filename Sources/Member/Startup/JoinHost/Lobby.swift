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
import EtcdStartPlan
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

  /// As of the start of this stage.
  private let facts: StartFacts
  private var settings: Settings { facts.settings }
  private var handover: Handover? { facts.handover }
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
  /// It has announced that it stands by, or is the proxy that does.
  private var hasStoodBy: Bool
  /// Called once, with the next stage or the reason why the process must exit.
  private let leave: (Result<Handover, any Error>) -> Void

  init(
    _ facts: StartFacts, _ loop: EventLoop, log: Log,
    leave: @escaping (Result<Handover, any Error>) -> Void
  ) throws {
    guard let target = facts.settings.join.target else { broken("a lobby without --join") }
    let settings = facts.settings
    self.facts = facts
    hasStoodBy = facts.handover == .standby
    self.loop = loop
    self.log = log
    self.leave = leave
    files = JoinFiles(localDisk.value, settings.directory)
    record = facts.validRecord
    restorer = Restorer(settings, loop, log: log)
    retry = StartRetry(now: loop.clock)
    let tls = try makePeerTLS(settings, log, isClosed: !facts.hasData || facts.peerPort.isClosed)
    let dialer = PeerCall.Dialer(
      loop: loop, resolver: Resolver(loop), tls: tls.client,
      gate: tls.gate?.copy(isClosed: facts.hasData && facts.peerPort.isClosed),
      dialTimeout: Limits.Join.replyTimeout,
      source: settings.peerSource.flatMap { SocketAddress(literal: $0, port: 0) })
    surveyor = try Surveyor(settings, target, dialer, hasData: false)
    backups = BackupVeto(settings)
    ports = WaitingPorts(settings, loop, log: log)
    phases = PhaseTracker(name: settings.name, isWitness: settings.isWitness)
    dispatcher = try OrderDispatcher(
      self, after: handover, settings, loop, dialer: dialer, restorer: restorer, log: log)
    phases.enter(.waiting, waiting.reason)
    try listen(tls)
    // Only now is it certain that no other process runs with these settings.
    try carryOut(facts.plan)
    timers.append(Timer(loop, every: Limits.Join.busyInterval) { [unowned self] in tick() })
    loop.post { [unowned self] in tick() }
  }

  private func carryOut(_ plan: StartPlan) throws {
    let needsPreparedData = plan == .installRestore || handover?.order?.takeover.isRestore == true
    if !needsPreparedData { restorer.cleanUp() }
    switch plan {
    case .wait(let wait), .standBy(let wait): machine = machine(for: wait)
    case .pledge(let takeover):
      try store(takeover)
      replan()
    case .setAside(let leavesCluster):
      replan()
      try setDataAside(because: "an operator asked for it", leavesCluster: leavesCluster)
    case .installRestore:
      // Only a fresh order may displace running members. After a crash, they may have gone on for days, so the `RestoreCheck` applies.
      _ = try switchData()
      loop.post { [unowned self] in enter(.recheck) }
    default: broken("the plan to \(plan) needs no lobby")
    }
  }

  /// Carries out the switch to restored data, or completes an interrupted one. False if it was canceled.
  private func switchData() throws -> Bool {
    let prepared = PreparedData(settings.directory)
    if files.hasData, !prepared.isCommitted { LostWrites.prepare(settings, log: log) }
    do { try prepared.commit(unixSeconds: loop.wallSeconds, log: log) } catch {
      log(.error, "the restore is canceled: \(error)")
      restorer.cleanUp()
      return false
    }
    try prepared.install()
    restorer.cleanUp()
    return true
  }

  private func listen(_ peerTLS: PeerTLS) throws {
    var pages = WaitingPages(settings) { [unowned self] in
      var status = phases.status()
      status.peerPort = peerPort
      return status
    }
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
    try ports.listenForPeers(table, tls: peerTLS.server, gate: peerTLS.gate)
    ports.peers.recognizePeers(by: surveyor)
    ports.peers.start()
    guard handover != .standby else { return }
    try ports.listenForClients(tls: makeTLS(settings, log), gate: makeClientGate(settings, log))
    let standIn = pages.clientStandIn(patience: .zero, then: .refuse, loop, log: log)
    // The clients of a member that merely restarts wait in the backlog. Accepted connections would not survive the change of stage.
    let delay: TimeSpan =
      files.hasData && handover?.preventsStart != true
      ? Limits.Join.startCheckTime * 2 : .zero
    timers.append(
      Timer(loop, after: delay) { [unowned self] in
        loadEndOfLog()
        ports.clients.start(standIn: standIn)
      })
  }

  /// No member has shown a peer port that is open or lacks the secret.
  var isPeerPortClosed: Bool { ports.peers.gate?.isClosed == true }

  /// Nil unless the join secret protects the peer port.
  private var peerPort: PeerPortState? {
    guard ports.peers.gate != nil else { return nil }
    return files.hasData ? facts.peerPort.state : .closed
  }

  /// A process without data has nothing to protect, and must be able to join a cluster whose peer ports are open. So it sends its signed
  /// requests as the URLs say, and opens its port while such a member may have to poll it.
  private func adjustGatesWithoutData() {
    guard let gate = ports.peers.gate else { return }
    surveyor.dialer.gate?.isClosed = false
    gate.isClosed = !surveyor.survey.others(now: loop.clock).contains {
      $0.presence.stage != .empty && $0.presence.peerPort != .closed
    }
  }

  private func loadEndOfLog() { if files.hasData, endOfLog == nil { endOfLog = files.readEndOfLog() } }

  private func replan() {
    let current = StartFacts(reading: settings, after: handover)
    machine = machine(for: current.wait(isPledged: !record.pledges.isEmpty))
  }

  private func machine(for wait: StartPlan.Wait) -> Machine {
    switch wait {
    case .admission: return newCandidate()
    case .outcome: return .pledged(PledgeCheck(stoppedPresence, now: loop.clock))
    case .restoreCheck: return .restored(RestoreCheck(surveyor.base))
    case .takeover(let order):
      var own = stoppedPresence
      own.process = order.process
      return .takeover(
        TakeoverCheck(own, order.takeover, order.fence, isForced: order.isForced, now: loop.clock))
    case .forceCheck:
      let end = files.readEndOfLog()
      var base = surveyor.base
      (base.lastTerm, base.lastIndex, endOfLog) = (end.term, end.index, end)
      return .forced(ForceCheck(base, record, now: loop.clock))
    case .membership:
      let twin: String? = if case .cloned(let title) = handover { title } else { nil }
      var check = StartCheck(
        surveyor.base, record, wasRemoved: handover == .removed, twin: twin, now: loop.clock)
      if case .failed(let reason) = handover { check.failure = reason }
      return .check(check)
    }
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
    own.peerPort = peerPort
    if own.stage != .empty { (own.superseded, own.receipt) = (record.superseded, record.receipt) }
    own.security = record.security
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
    let parties = record.pledges.flatMap(\.coordinator.peerURLs) + (handover?.order?.addresses ?? [])
    guard let presence else { return }
    if presence.stage == .empty { adjustGatesWithoutData() }
    surveyor.poll(as: presence, known: record.addresses + parties)
  }

  func stop() { restorer.stop() }

  private func enter(_ next: Handover) { finish(.success(next)) }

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
    replan()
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
    case .resume: enter(.recheck)
    case .commit: enter(try commitTakeover())
    }
  }

  private func commitTakeover() throws -> Handover {
    guard let order = handover?.order else { broken("a takeover commits without an order") }
    guard let recovery = order.recovery else { return try switchData() ? .restored : .recheck }
    var next = record
    next.supersedeOwnHistory(receipt: recovery.receipt)
    next.ticket = order.takeover.ticket
    next.dropped = order.dropped
    try save(next)
    return .recover(recovery)
  }

  private func step(_ former: Candidate) throws {
    guard !restorer.isBusy else {
      return waiting.note("this member is being restored", now: loop.now, .notice, log)
    }
    if localDisk.value.hasWAL(in: settings.directory.wal),
      (try? localDisk.value.exists(settings.directory.snap + "/db")) == true
    {
      log(.notice, "data has appeared in \(settings.dataDirectory)")
      return enter(.recheck)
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
      enter(.admitted(PeerRoutes()))
    }
  }

  private func standBy(_ reason: String) {
    isStandby = true
    waiting.note(reason, now: loop.now, .info, log)
    guard !exchange(&hasStoodBy, with: true) else { return }
    // `systemctl start` would otherwise block until a voter fails.
    if settings.isStandbyProxy { enter(.standby) } else { Notify.ready() }
  }

  private func step(_ former: RestoreCheck) {
    var check = former
    guard
      let reason = check.step(
        surveyor.survey, hasStopped: record.isUncontested ? record.superseded : nil, now: loop.clock)
    else {
      return enter(.admitted(PeerRoutes()))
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
      if check.failure != nil, retry.isDue(roll, now: loop.now) { enter(.recheck) }
    case .start: enter(.admitted(check.routes))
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
    case .force: return enter(.admitted(check.routes))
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
    replan()
  }

  /// - Parameter successor: a member of the timeline that has replaced this one.
  private func setDataAside(
    because reason: String, following successor: Presence? = nil, leavesCluster: Bool = false
  ) throws {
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
    let former = leavesCluster ? record.cluster : nil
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
    if machine != nil { enter(handover) }
  }
}
