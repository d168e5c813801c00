import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdRecovery
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

/// A replicated state in memory, to which entries are applied directly: a cluster that decides at once.
final class MemoryReplica: ReplicaStatus, Proposer {
  let stateMachine: StateMachine
  let id: MemberID
  let metrics = Metrics()
  var clusterID: ClusterID { stateMachine.membership.clusterID }
  var isLeader = true
  var isAlone = true
  var isLearner = false
  var isWitness = false
  var isStopping = false
  var unmetNeeds: [LeaderNeed] = []
  func meets(_ need: LeaderNeed) -> Bool { !unmetNeeds.contains(need) }
  var areCommitsStalled = false
  func hasSlowedReads(since start: Instant) -> Bool { false }
  var leaderID: UInt64 = 0x8e9e_05c5_2164_694d
  var leaderlessSince: Instant?
  var term: UInt64 = 2
  private(set) var appliedIndex: UInt64 = 4
  var committedIndex: UInt64 { appliedIndex }
  var memberCount = 1
  let hasBacklog: Bool = false
  var refusesWrites = false
  var requestTimeout = TimeSpan.seconds(7)
  var hasGoLeader: Bool = true
  /// Requests to the leader, which the test answers.
  var leaderCalls: [(request: LeaderPost, done: (CallOutcome<Bytes>) -> Void)] = []
  var leaseQueries: [(queries: [LeaseQuery], done: ([LeaseAnswer]) -> Void)] = []
  /// While this is set, read indexes wait here for `releaseReads`.
  var heldReads: [(RPCStatus?) -> Void]?
  var repetitions: [() -> Void] = []
  lazy var releases = ClusterReleases(own: id, stateMachine)
  /// The time at which entries are applied.
  var now = Instant(nanoseconds: 1)
  /// The next proposal fails with this.
  var failure: RPCStatus?
  /// Serves its reads.
  var responder: Responder?
  /// Stand for the member's compactions, if set.
  var replyWhenRemoved: ((CompactionResponse, ServerCall) -> Void)?
  var whenIdle: (@escaping () -> Void) -> Void = { $0() }
  var lackOfSpaceForCopy: String? = "no space"
  /// Those that began.
  var defragmentations = 0
  private(set) var proposed: [InternalRaftRequest.Body] = []
  /// While this is set, the member's own proposals fail with it, and are not applied.
  var proposalFailure: RPCStatus?

  init(
    id: MemberID = MemberID(0x8e9e_05c5_2164_694d), cluster: ClusterID = ClusterID(0xcdf8),
    members: [MemberRecord] = []
  ) {
    self.id = id
    let tree = V2Store()
    let backend = MemoryBackend()
    let membership = ClusterMembership(clusterID: cluster, tree: tree, backend: backend)
    membership.adopt(members, clusterID: cluster)
    stateMachine = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: .init(quota: Quota(quotaBackendBytes: 0), seed: 1))
  }

  /// The context of a member with this replica, which must outlive it.
  func context(_ settings: Settings = .defaults, loop: EventLoop = EventLoop(), log: Log = .silent)
    -> MemberContext
  {
    let history = HistoryKeeper(
      CopyRecord(directory: RandomID(1), isNew: false, claim: .unknown), own: id, stateMachine, releases,
      start: LogPoint(index: 0, term: 0), lastTerm: 0, edition: 0)
    return MemberContext(
      settings, stateMachine, status: self, proposer: self, history: history, metrics: metrics,
      longWork: LongWork(Completions(Wake())),
      loop: loop, log: log)
  }

  func header() -> ResponseHeader {
    ResponseHeader(revision: stateMachine.store.currentRevision)
  }

  private func apply(_ data: Bytes) -> ApplyResult {
    if let failure { return .failed(failure) }
    appliedIndex += 1
    let entry = Entry(term: term, index: appliedIndex, data: data)
    return stateMachine.apply(entry, now: now) { _ in true }.result
  }

  func proposeOwn(_ body: InternalRaftRequest.Body, _ done: @escaping (ApplyResult) -> Void) {
    proposed.append(body)
    if let proposalFailure { return done(.failed(proposalFailure)) }
    let header = RequestHeader(id: 1, username: "root", authRevision: .max)
    done(apply(InternalRaftRequest(body: body, header: header).encoded()))
  }

  func propose(_ request: V2Request, isOwn: Bool = true, _ done: @escaping (V2Outcome) -> Void) {
    switch apply(request.encoded()) {
    case .v2(let outcome): done(outcome)
    case .failed(let status): done(.failure(V2Error(.raftInternal, cause: status.message)))
    default: done(.done)
    }
  }
}

extension MemoryClient {
  convenience init(_ table: PageTable) { self.init(Pages(table, access: nil, log: .silent)) }
}
