import Base
import Config
import Event
import HTTP
import Platform
import Raft
import Replica
import Services
import StateMachine
import Storage
import TLS
import Telemetry
import Transport
import Wire

/// One running member: connects the replica, the ports, the links to other members and the housekeeping.
/// Everything in it runs on the loop's thread.
///
/// `Bootstrap` opens the data directory, `start` opens the ports, `stop` ends the member in order. `Member+Turn` has the steps
/// of a turn, `Housekeeping` the timers. `Requests` handles clients' requests.
final class Member {
  let settings: Settings
  let log: Log
  let loop: EventLoop
  let driver: ReplicaDriver
  let costs: CostLog
  let changeLog: ChangeLog
  let requests: Requests
  let members: Reconfiguration
  /// Nil without `--backup-dir`.
  let backups: Backups?
  let services: ClientServices
  /// Nil without `--enable-v2`.
  let v2API: V2API?
  let peers: PeerNetwork
  private(set) var messages: PeerMessages!
  private(set) var clients: ClientNetwork!
  private(set) var housekeeping: Housekeeping!
  private(set) var certificates: CertificateWatch?
  private var wakeWatch: WakeWatch?
  /// The reason why the member stops; nil while it runs.
  private(set) var exit: MemberExit?
  /// Set while the member finishes its work before it ends.
  var gracefulExit: GracefulExit?

  init(_ start: MemberStart, settings: Settings, tokens: TokenProvider, loop: EventLoop, log root: Log) {
    let log = root.named("etcdserver")
    self.settings = settings
    self.loop = loop
    self.log = log
    let options = ReplicaOptions(settings)
    let metrics = Metrics()
    let longWork = LongWork(loopTasks: start.loopTasks)
    let state = start.stateMachine
    costs = CostLog(metrics, seed: start.seed, settings: settings, loop: loop, log: log)
    driver = ReplicaDriver(
      start, options, longWork, skipsSync: settings.skipsSync, loop: loop, log: log, metrics: metrics)
    changeLog = ChangeLog(driver.replica, log: log)
    backups = Backups(start, driver, settings: settings, loop: loop, log: log)
    let releases: ClusterReleases = ClusterReleases(
      own: start.id, state, told: ReleasesFile(DataDirectory(settings.dataDirectory)).read())
    peers = PeerNetwork(
      status: driver, releases: releases, settings: settings,
      loop: loop, log: log)

    let loopTasks = start.loopTasks
    let passwords = PasswordPool(keys: tokens.signingKeys) { completion in
      loopTasks.post { member in member.services.authorizer.passwords.finish(completion) }
    }
    let authorizer = Authorizer(state, tokens: tokens, passwords: passwords, loop: loop)
    let rights = CallerRights(users: state.auth, checks: authorizer)
    let responder = Responder(
      store: state.store, rights: rights, status: driver, accounting: costs, loop: loop,
      requestBytes: settings.maxRequestBytes)
    requests = Requests(driver.replica, responder, authorizer, releases, loop: loop)
    members = Reconfiguration(
      driver.replica, requests, peers, metrics: metrics, isStrict: settings.strictReconfigCheck, loop: loop,
      log: log)
    services = ClientServices(
      .init(requests: requests, status: driver, leader: peers.leader, changes: members, storage: driver),
      responder,
      rights,
      stateMachine: state, authorizer: authorizer, tokens: tokens, settings: settings, metrics: metrics,
      loop: loop,
      longWork: longWork, log: log)
    v2API =
      settings.enableV2
      ? V2API(
        settings: settings, member: driver.id, cluster: driver.clusterID, stateMachine: state,
        appendStats: peers.appendStats, loop: loop, longWork: longWork, log: log, raft: driver,
        proposer: requests,
        members: members, passwords: authorizer, passwordPool: passwords) : nil
    wire(start.wake)
  }

  /// Connects the parts that refer to this member.
  private func wire(_ wake: Wake) {
    driver.owner = self
    driver.replica.isLinked = { [peers] in peers.transport?.hasStream($0) ?? false }
    messages = PeerMessages(
      driver, peers, metrics: metrics, settings: settings, loop: loop, log: log,
      end: { [unowned self] in stop($0) })
    let pages = Pages.client(self)
    let isSplit = !settings.listenClientHTTPURLs.isEmpty
    clients = ClientNetwork(
      services.clientDispatcher(pages: pages, serving: isSplit ? .grpc : .all),
      http: isSplit ? services.clientDispatcher(pages: pages, serving: .http) : nil,
      metrics: Pages.metrics(self), settings: settings, loop: loop, log: log)
    let peerPort = PeerPortHandler(
      peers, requests: requests, changes: members, stateMachine: stateMachine,
      hashes: services.hashes, loop: loop, pages: Pages.peers(self),
      receive: { [messages] in messages?.receive($0, from: $1) },
      receiveSnapshot: { [unowned self] in SnapshotReceiver($0, messages, from: $1) })
    peers.serve(services.peerDispatcher(pages: peerPort))
    clients.server.onActivity = { [costs] in costs.record(client: $0, requests: $1, bytes: $2) }
    if let v2API { costs.activity.countOthers = { [unowned v2API] in ActivityLog.Requests(v2API.metrics) } }
    housekeeping = Housekeeping(
      driver, requests, members, services, clients, peers, costs, settings: settings, loop: loop, log: log,
      published: { [unowned self] in becameReady() })
    requests.space = housekeeping.space
    requests.compactions = housekeeping.compactions
    wakeWatch = wake.watch(on: loop) { [unowned self] in handleWake() }
    loop.onTurnEnd = { [unowned self] in endTurn() }
  }

  var metrics: Metrics { costs.metrics }
  var stateMachine: StateMachine { driver.replica.stateMachine }

  /// Binds the ports first, so that an address in use is reported at once. Then starts the links and the timers.
  func start(tls: TLSContext?, peerTLS: PeerTLS) throws(ListenError) {
    changeLog.started()
    try clients.listen(tls)
    try peers.listen(peerTLS.server)
    try clients.listenForMetrics(tls)
    let identity = PeerIdentity(id: driver.id, clusterID: driver.clusterID, urls: settings.advertisePeerURLs)
    peers.start(identity, tls: peerTLS.client, owner: messages)
    messages.linkPeers()
    peers.server.start()
    logPorts()
    housekeeping.start()
    let certificates = CertificateWatch(
      client: tls, peers: peerTLS, peers, stateMachine.membership, loop: loop, log: log)
    certificates.start()
    self.certificates = certificates
    backups?.start()
  }

  /// As etcd 3.4: embed/etcd.go, servePeers and serveMetrics.
  private func logPorts() {
    let log = log.named("embed")
    for url in settings.listenPeerURLs {
      log(
        .info, "listening for peers on \(url.authority)",
        zap: ZapLine(.info, "serving peer traffic", LogField("address", url.authority)))
    }
    for url in settings.listenMetricsURLs {
      log(
        .info, "listening for metrics on \(url.text)",
        zap: ZapLine(.info, "serving metrics", LogField("address", url.text)))
    }
  }

  /// The cluster knows this member, and the log of earlier runs is applied: clients may come.
  private func becameReady() {
    housekeeping.space.recallAlarm()
    clients.open()
    Notify.ready()
    ProgramPages.releaseAfterStart(loop)
  }

  // MARK: End

  /// Ends the member: refuses new calls, fails those that wait, and stops the loop. `close` makes the last writes durable.
  func stop(_ exit: MemberExit) {
    guard self.exit == nil else { return }
    self.exit = exit
    if case .removed = exit { logRemoval() }
    driver.replica.stop(.stopped)
    driver.carryOut()
    housekeeping.compactions.stop()
    services.locks.failWaiting(.stopped)
    certificates?.stop()
    peers.stop()
    services.authorizer.passwords.stop()
    for server in [clients.server, peers.server] {
      server.drain()
      server.flush()
    }
    loop.stop()
  }

  private func logRemoval() {
    let reason = "the member has been permanently removed from the cluster"
    log(.error, reason, zap: ZapLine(.warning, "server error", LogField("error", reason)))
    log(
      .info, "the data-dir used by this member must be removed.",
      zap: ZapLine(.warning, "data-dir used by this member must be removed"))
  }

  /// Ends the threads and closes the files. Call after the loop has ended.
  func close() {
    clients.server.close()
    peers.server.close()
    housekeeping.stop()
    // Before the data directory is free for the next process, which continues its files.
    backups?.stop()
    if case .failure? = exit { driver.close(keepsStore: false) } else { driver.close(keepsStore: true) }
  }
}

/// Why a member ended.
enum MemberExit: Sendable {
  /// SIGINT or SIGTERM: the process dies by the same signal afterwards.
  case signal(String)
  /// The member no longer belongs to its cluster.
  case removed
  /// An error that the member cannot survive. It is logged already.
  case failure
}

extension ReplicaOptions {
  init(_ settings: Settings) {
    self.init(
      electionTimeout: settings.electionTimeout, heartbeatInterval: settings.heartbeatInterval,
      snapshotCount: UInt64(settings.snapshotCount), maxRequestBytes: settings.maxRequestBytes)
    catchUpEntries = UInt64(settings.snapshotCatchUpEntries)
  }
}
