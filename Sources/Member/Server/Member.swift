import EtcdBackend
import EtcdBackup
import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdJoin
import EtcdJoinHost
import EtcdJoinSecret
import EtcdMemberPages
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdServices
import EtcdStartPlan
import EtcdStateMachine
import EtcdTLS
import EtcdTelemetry
import EtcdTracing
import EtcdTransfer
import EtcdTransport
import EtcdWire

/// One running member: connects the replica, the ports, the links to other members and the housekeeping.
/// Everything in it runs on the loop's thread.
///
/// `init` makes each part after the parts that it uses. `start` opens the ports, `stop` ends the member in order. `Member+Turn` has the
/// steps of a turn, `Housekeeping` the timers.
final class Member {
  let context: MemberContext
  let driver: ReplicaDriver
  let costs: CostLog
  let changeLog: ChangeLog
  let journal: Journal
  /// Nil at a witness.
  let recorder: EventRecorder?
  let peers: PeerNetwork
  let members: Reconfiguration
  let hashes: HashQueue
  let requests: Requests
  let services: ClientServices
  /// Nil without `--enable-v2`.
  let v2API: V2API?
  let ports: MemberPorts
  let checks: DataChecks
  let housekeeping: Housekeeping
  let certificates: MemberCertificateWatch
  /// Nil without `--backup-dir`.
  let backups: Backups?
  /// Nil before `start`.
  private(set) var orders: MemberOrders?
  /// The reason why the member stops; nil while it runs.
  private(set) var exit: MemberExit?
  /// Set while the member finishes its work before it ends.
  var gracefulExit: GracefulExit?

  /// - Parameters:
  ///   - wake: other threads signal it when they have something for the loop.
  ///   - records: signs the entries about the peer port; nil unless the join secret protects that port.
  init(
    _ start: MemberStart, _ stage: Stage, _ settings: Settings, _ tokens: TokenProvider, _ tls: MemberTLS,
    _ phases: PhaseTracker, seed: UInt64,
    wake: Wake, backupKeys: BackupKeyFile? = nil, records: JoinCredentials? = nil, spans: SpanQueue? = nil,
    loop: EventLoop, log: Log
  ) {
    let state: StateMachine = start.stateMachine
    let metrics: Metrics = Metrics()
    metrics.spans = spans
    let longWork: LongWork = LongWork(Completions(wake))
    driver = ReplicaDriver(
      start, settings, wake: wake, longWork: longWork, metrics: metrics,
      verifiesRecord: records.map { records in { records.verifies($0, of: $1) } }, loop: loop, log: log)
    let own: OwnRequests = OwnRequests(driver.replica, loop: loop)
    context = MemberContext(
      settings, state, status: driver, proposer: own, history: driver.replica.history, metrics: metrics,
      longWork: longWork, loop: loop, log: log,
      tracer: spans.map { Tracer($0, samplesPerMillion: settings.clientPorts.tracing.samplesPerMillion) }
    )
    costs = CostLog(metrics, seed: seed, settings: settings, loop: loop, log: log)
    changeLog = ChangeLog(driver.replica, log: log)
    journal = Journal(start.files.disk, settings.directory)
    recorder =
      settings.isWitness
      ? nil : EventRecorder(journal, driver.replica, name: settings.name, loop: loop, log: log)

    peers = PeerNetwork(context, driver.replica, tls: tls.peers.client, gate: tls.peers.gate, phases: phases)
    members = Reconfiguration(context, own, peers.transport)
    certificates = MemberCertificateWatch(context, tls, peers.transport)

    let authorizer: Authorizer = Authorizer(context, tokens: tokens)
    let responder: Responder = Responder(
      store: state.store, rights: CallerRights(users: state.auth, checks: authorizer), status: driver,
      accounting: costs,
      loop: loop, requestBytes: settings.maxRequestBytes)
    hashes = HashQueue(context)
    backups = Backups(
      context, driver, hashes, recorder, keys: backupKeys, replayedThrough: start.raftLog.lastIndex)
    requests = Requests(
      own, responder, authorizer, WriteAdmission(context),
      Compactions(context, storage: driver, hashes.ofCompactions, responder, costs), driver.traces)
    services = ClientServices(
      context, requests: requests, leader: peers.leader, changes: members, storage: driver, authorizer,
      responder, hashes)
    state.requestSpace = { [weak trimmer = services.ledger.trimmer] in trimmer?.requestSpace(cost: $0) ?? false
    }
    services.ledger.trimmer.onTrim = { [recorder] in recorder?.trimmedHistory(before: $0, of: $1) }
    v2API =
      settings.enableV2
      ? V2API(context, requests: requests, members: members, authorizer, peers.input.appendStats) : nil

    ports = MemberPorts(context, tls)
    ports.clients.onActivity = costs.record(client:requests:bytes:)
    let peerPort: PeerPortUpkeep? = records.map { [context, driver, peers] in
      PeerPortUpkeep(context, driver.replica, peers.transport, $0)
    }
    checks = DataChecks(
      context, stage, driver, hashes, peers.transport, journal, peerPort: peerPort,
      replayedThrough: min(start.store.consistentIndex, start.raftLog.lastIndex))
    housekeeping = Housekeeping(
      context, driver, requests, services, v2API, checks, ports, peers, costs, recorder)
  }

  var settings: Settings { context.settings }
  var stateMachine: StateMachine { context.stateMachine }
  var loop: EventLoop { context.loop }
  var log: Log { context.log }
  /// Nil without `--join`, and before `start`.
  var join: JoinAgent? { orders?.agent }
  /// Set if the process goes on after the member has stopped.
  var handover: Handover? { orders?.handover }

  /// Binds the ports first, so that an address in use is reported at once. Then starts the links and the timers.
  ///
  /// - Parameter isForced: `--force-new-cluster` has taken effect.
  func start(_ tls: MemberTLS, _ handover: Handover?, isForced: Bool, held: StatusThread.Held) throws {
    let survey = ClusterSurvey(
      context, driver.replica, peers.transport, status: { [unowned self] in status },
      details: { [unowned self] in facts })
    let join = try JoinAgent(
      context, driver.replica, peers, survey, clients: ports.clients, journal, recorder,
      routes: handover?.routes ?? PeerRoutes(),
      status: { [unowned self] in status }, propose: members.requests.propose)
    let orders = try MemberOrders(
      context, after: handover, join, survey, peers.transport.dialer, status: { [unowned self] in status },
      requireRoot: requests.authorizer.requireRootAlways)
    self.orders = orders
    changeLog.started()
    let pages: MemberPages = MemberPages(
      context, driver.replica, costs, peers.transport, requests.authorizer, hashes, recorder?.events,
      survey,
      metricsSnapshot: { [unowned self] in metricsSnapshot })
    var destination = Destination(
      driver.files.disk, driver.files.snapshots, engine: driver.files.engine, phases: peers.phases, log: log)
    (destination.keepsStore, destination.skipsSync) = (!settings.isWitness, settings.skipsSync)
    let peerPort: PeerPortHandler = PeerPortHandler(
      peers, changes: members, destination: destination,
      pages: pages.peers(
        with: checks.pages.merging(join?.peerPages ?? [:]) { $1 }.merging(orders.pages(isPeerPort: true)) { $1 }
      )
    ) { [hashes] in hashes.add(at: $0, $1) }
    let joinPages = join?.clientPages(requireRoot: requests.authorizer.requireRoot) ?? [:]
    let peerPortPages = try PeerPortCommand(settings, change: checks.history.peerPort?.change).pages
    let clientPages = pages.client(
      v2API,
      with: joinPages.merging(orders.pages(isPeerPort: false)) { $1 }.merging(
        LedgerEndpoint.pages(services.ledger)
      ) { $1 }.merging(peerPortPages) { $1 })
    // `--host-whitelist` does not apply to gRPC.
    clientPages.isExempt = { LedgerRoute($0) != nil }
    ports.peers.recognizePeers(by: MemberHosts(peers))
    if let join { ports.peers.recognizePeers(by: join.peerHosts) }
    try ports.listen(
      services,
      clientPages: clientPages,
      peerPages: peerPort,
      metricsPages: pages.metrics(), tls)
    recorder?.started(isForced: isForced)
    if !settings.isWitness { costs.activity.keep(in: journal, unixSeconds: loop.wallSeconds) }
    peers.linkPeers()
    ports.openToPeers()
    ports.peers.adopt(held.peers)
    reportStatusUntilServing(held.clients)
    housekeeping.start(survey) { [unowned self] in updatePhase() }
    certificates.start()
    backups?.start()
  }

  /// Runs the loop until the member has ended. Then ends the threads and closes the files.
  func run(_ wake: Wake) {
    loop.onTurnEnd = { [unowned self] in endTurn() }
    withExtendedLifetime(wake.watch(on: loop) { [unowned self] in handleWake() }) { loop.run() }
    for server in ports.servers { server.close() }
    housekeeping.stop()
    // Before the data directory is free for the next process, which continues its files.
    backups?.stop(isIntact: exit != .failure && exit != .damaged)
    costs.activity.save(now: loop.now)
    recorder?.stopped(isOrderly: exit != .failure)
    checks.history.save()
    journal.close()
    driver.close(keepsStore: exit != .failure && exit != .damaged)
  }

  /// Ends the member: refuses new calls, fails those that wait, and stops the loop. `run` then makes the last writes durable.
  func stop(_ exit: MemberExit, then next: Handover? = nil) {
    guard self.exit == nil else { return }
    self.exit = exit
    if case .removed = exit {
      abandonJournal()
      logRemoval()
    }
    // With `--join`, the process goes on in the lobby when it is no longer this member.
    let next = next ?? (join != nil && exit == .removed ? .removed : nil)
    orders?.handover = gracefulExit == nil && exit != .signal ? next : nil
    if handover != nil { ListeningSockets.keep() }
    join?.stop()
    orders?.stop()
    driver.replica.stop(.stopped)
    // No graceful exit, which would serve on. A successor that has the whole log still saves the others an election timeout.
    if exit == .damaged, driver.isLeader, members.passLeadership(), driver.replica.advance(now: loop.now) {
      driver.replica.pauseApplying(now: loop.now)
    }
    driver.carryOut(handle)
    requests.compactions.stop()
    requests.admission.stop()
    services.stop()
    certificates.stop()
    peers.stop()
    for server in ports.servers {
      server.drain()
      server.flush()
    }
    loop.stop()
  }

  /// The member cannot go on with its data. With `--join`, the process stays, so that it can take an operator's command.
  func giveUp(_ reason: String) { stop(.failure, then: join == nil ? nil : .failed(reason)) }

  /// Tools such as `kubeadm reset` delete the data directory as soon as the member is removed, and fail if a file appears meanwhile. The
  /// data is still needed with `--join`, and after a removal by `--force-new-cluster`.
  func abandonJournal() { if join == nil, checks.history.removalAdvice == nil { journal.abandon() } }

  private func logRemoval() {
    let reason = "the member has been permanently removed from the cluster"
    log(.error, reason, zap: ZapLine(.warning, "server error", LogField("error", reason)))
    if join != nil { return }
    if let advice: String = checks.history.removalAdvice { return log(.critical, advice) }
    log(
      .info, "the data-dir used by this member must be removed.",
      zap: ZapLine(.warning, "data-dir used by this member must be removed"))
  }
}

/// The TLS of the client ports, and that between members.
typealias MemberTLS = (clients: TLSContext?, clientGate: ClientGate?, peers: PeerTLS)

/// Why a member ended.
enum MemberExit {
  /// SIGINT or SIGTERM: the process dies by the same signal afterwards.
  case signal
  /// The member no longer belongs to its cluster.
  case removed
  /// The process goes on in another stage, for example because another one runs as this member.
  case departed
  /// An error that the member cannot survive. It is logged already.
  case failure
  /// Its data must be repaired: see `SelfRepair`.
  case damaged
}
