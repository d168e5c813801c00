import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMonitoring
import EtcdPlatform
import EtcdRecovery
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// Maintenance RPCs. As etcd 3.4: etcdserver/api/v3rpc/maintenance.go.
final class MaintenanceService: Service {
  static let name = "etcdserverpb.Maintenance"
  private unowned let requests: any ClientRequests
  private unowned let status: any ReplicaStatus
  private unowned let changes: any ClusterChanges
  private unowned let maintenance: any StoreMaintenance
  private let stateMachine: StateMachine
  private let releases: ClusterReleases
  private let history: HistoryKeeper
  private let authorizer: Authorizer
  private let scheduler: ResponseScheduler
  private let hashes: HashQueue
  private let defragmenter: Defragmenter
  private let longWork: LongWork
  private let metrics: Metrics
  private let loop: EventLoop
  private let log: Log

  /// Bounded by `Limits.Snapshot.clients`.
  /// Only the call owns its download, so the view ends with the call. While a view is open, the store reuses no page.
  private var snapshotCalls: [ServerCall] = []
  private lazy var downloadPause: Timer = Timer(loop) { [unowned self] in startNextDownload() }

  init(
    _ member: MemberContext, _ requests: any ClientRequests, _ changes: any ClusterChanges,
    _ maintenance: any StoreMaintenance, _ authorizer: Authorizer, _ scheduler: ResponseScheduler,
    _ hashes: HashQueue, _ defragmenter: Defragmenter
  ) {
    self.defragmenter = defragmenter
    self.requests = requests
    status = member.status
    history = member.history
    self.changes = changes
    self.maintenance = maintenance
    stateMachine = member.stateMachine
    releases = member.proposer.releases
    self.authorizer = authorizer
    self.scheduler = scheduler
    self.hashes = hashes
    longWork = member.longWork
    metrics = member.metrics
    loop = member.loop
    log = member.log.named("etcdserver/api/v3rpc")
  }

  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    try authorize(call)
    switch call.method.name {
    case "Status": status(call)
    case "Alarm": try alarm(decode(AlarmRequest.self, message), call)
    case "Defragment": defragment(call)
    case "Hash": hash(call)
    case "HashKV": hashKV(try decode(HashKVRequest.self, message), call)
    case "Snapshot": try authorizer.requireV2Root(call) { [unowned self] in snapshot(call) }
    case "MoveLeader": try moveLeader(decode(MoveLeaderRequest.self, message), call)
    case "Downgrade": downgrade(try decode(DowngradeRequest.self, message), call)
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  func cancelled(_ call: ServerCall) { snapshotCalls.removeAll { $0 === call } }

  func drained(_ call: ServerCall) { (call.state as? any ResponseSender).map(scheduler.resume) }

  /// Every user may see the status, root may do the rest. As etcd 3.4.45: authMaintenanceServer. Two things differ: all refusals
  /// have the code that etcd's table gives them, and Status needs only a user, as in later versions.
  private func authorize(_ call: ServerCall) throws(RPCStatus) {
    switch call.method.name {
    case "Status": try authorizer.requireUser(call)
    case "Alarm": break
    default: try authorizer.requireAdmin(call)
    }
  }

  // MARK: Status and alarms

  private func status(_ call: ServerCall) {
    var errors: [String] = status.leaderID == 0 ? [RPCStatus.noLeader.message] : []
    // As Go prints the message, with a space at its end.
    errors += stateMachine.alarms.active().map { "memberID:\($0.memberID) alarm:\($0.kindName) " }
    let header: ResponseHeader = status.header()
    let target = stateMachine.membership.downgradeTarget
    call.reply(
      StatusResponse(
        header: header, version: etcdVersion, dbSize: maintenance.storeSizeBytes, leader: status.leaderID,
        raftIndex: status.committedIndex, raftTerm: header.raftTerm, raftAppliedIndex: status.appliedIndex,
        errors: errors, dbSizeInUse: maintenance.storeSizeInUseBytes, isLearner: status.isLearner,
        storageVersion: storageVersion, dbSizeQuota: stateMachine.quota.limitBytes ?? 0,
        downgradeInfo: DowngradeInfo(enabled: target != nil, targetVersion: target?.text ?? "")))
  }

  /// The version whose members can read the store: that of the cluster. Empty until the first leader has set it.
  private var storageVersion: String { stateMachine.membership.version?.text ?? "" }

  private func alarm(_ request: AlarmRequest, _ call: ServerCall) throws(RPCStatus) {
    if request.action == .get { try authorizer.requireUser(call) } else { try authorizer.requireAdmin(call) }
    if case .unrecognized(let number) = request.action { throw .unknown("alarm action", number) }
    if case .unrecognized(let number) = request.alarm { throw .unknown("alarm type", number) }
    try requests.propose(.alarm(request), for: call)
  }

  // MARK: Defragmentation

  private func defragment(_ call: ServerCall) {
    defragmenter.run(isCancelled: { call.isFinished }) { problem in
      if let problem { call.fail(.unmapped(problem)) } else { call.reply(DefragmentResponse()) }
    }
  }

  // MARK: Hashes

  /// Hashes the whole store on a thread, since that reads every row.
  private func hash(_ call: ServerCall) {
    maintenance.whenDurable { [unowned self] in
      let began = loop.now
      longWork.begin {
        if call.isFinished { return nil }
        let view = TransferBox(self.maintenance.frozenView())
        let header = self.status.header()
        return { HashResponse(header: header, hash: StoreHash.maintenance(view.value)).encoded() }
      } _: { reply in
        self.metrics.hash.observe(self.loop.now - began)
        reply.withSpan { call.reply(encoded: $0) }
      }
    }
  }

  private func hashKV(_ request: HashKVRequest, _ call: ServerCall) {
    hashes.add(at: request.revision, forClient: true, isCancelled: { call.isFinished }) {
      [unowned self] result in
      switch result {
      case .success(let hash):
        call.reply(
          HashKVResponse(
            header: status.header(revision: hash.currentRevision), hash: hash.hash,
            compactRevision: hash.compactRevision,
            hashRevision: hash.hashRevision))
      case .failure(let failure): call.fail(failure)
      }
    }
  }

  // MARK: Snapshots

  private func snapshot(_ call: ServerCall) {
    // A snapshot waits until the last writes are on disk. While the disk is full, that may take for ever.
    if let shortage = maintenance.storeShortage { return call.fail(.unmapped("etcdserver: \(shortage)")) }
    maintenance.captureState { [unowned self] captured in
      guard !call.isFinished else { return }
      limitDownloads()
      call.state = SnapshotDownload(
        captured, call, history: history.current, version: storageVersion, loop: loop, metrics: metrics,
        log: log)
      snapshotCalls.append(call)
      startNextDownload()
    }
  }

  private var downloads: [SnapshotDownload] {
    snapshotCalls.compactMap { $0.isFinished ? nil : $0.state as? SnapshotDownload }
  }

  private func startNextDownload() {
    guard !downloadPause.isRunning, let next = downloads.first(where: { !$0.isStarted }) else { return }
    next.start(scheduler, longWork.completions)
    downloadPause.once(after: Limits.Snapshot.startInterval)
  }

  /// Each download holds a view of the store, and the number of views is limited. One more ends the slowest download of the
  /// connection that has most, so that no client can end the downloads of others by starting many.
  private func limitDownloads() {
    snapshotCalls.removeAll { $0.isFinished }
    guard snapshotCalls.count >= Limits.Snapshot.clients else { return }
    let downloads = downloads
    let connections = downloads.map { $0.call.exchange.connection.map { ObjectIdentifier($0) } }
    let counts = Dictionary(connections.map { ($0, 1) }, uniquingKeysWith: +)
    let most = counts.values.max()
    let candidates = downloads.indices.filter { counts[connections[$0]] == most }
    guard let slowest = candidates.min(by: { downloads[$0].lastProgress < downloads[$1].lastProgress }) else {
      return
    }
    downloads[slowest].call.fail(.tooManyRequests)
  }

  // MARK: The cluster version

  private func downgrade(_ request: DowngradeRequest, _ call: ServerCall) {
    changes.downgrade(request) { [unowned self] result in
      switch result {
      case .success(var reply):
        reply.header = status.header()
        call.reply(reply)
      case .failure(let error): call.fail(error)
      }
    }
  }

  // MARK: Leadership

  private func moveLeader(_ request: MoveLeaderRequest, _ call: ServerCall) throws(RPCStatus) {
    guard status.isLeader else { throw .notLeader }
    let target = MemberID(request.targetID)
    guard let record = stateMachine.membership[target], !record.isLearner else {
      throw .badLeaderTransferee
    }
    if target == status.id { return call.reply(MoveLeaderResponse()) }
    let role: MemberRole = releases.role(of: target)
    guard role.leaderPriority > 0 else {
      let reason: String = role == .witness ? "is a witness" : "has --leader-priority 0"
      throw RPCStatus(.failedPrecondition, "etcdserver: \(record.shownName) \(reason) and does not lead")
    }
    changes.transferLeadership(to: target) { isDone in
      if isDone { return call.reply(MoveLeaderResponse()) }
      // As etcd 3.4, whose table of codes does not contain this error.
      call.fail(.unmapped("etcdserver: request timed out, leader transfer took too long"))
    }
  }
}
