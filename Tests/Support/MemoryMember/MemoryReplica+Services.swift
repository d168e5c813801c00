import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdPlatform
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

extension MemoryReplica: ClientRequests {
  func nextRequestID() -> UInt64 { 1000 + appliedIndex }

  func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) throws(RPCStatus) {
    proposeOwn(body) { [self] result in
      switch result {
      case .put: call.reply(PutResponse(header: header()))
      case .deleteRange(let result): call.reply(DeleteRangeResponse(header: header(), deleted: result.deleted))
      case .txn(let response): call.reply(response)
      case .leaseGrant(let response): call.reply(response)
      case .leaseRevoke(let response): call.reply(response)
      case .compaction(let reply): replyWhenRemoved?(reply, call)
      case .failed(let status): call.fail(status)
      default: call.fail(.missingResult)
      }
    }
  }

  func propose(
    _ body: InternalRaftRequest.Body, for call: ServerCall, then done: @escaping (ApplyResult) -> Void
  ) throws(RPCStatus) { proposeOwn(body, done) }

  func read(_ query: ReadQuery, for call: ServerCall) throws(RPCStatus) {
    if isLearner { throw .notSupportedForLearner }
    responder?.serve(query, for: call)
  }

  func read(
    _ range: RangeRequest, for call: ServerCall, then done: @escaping (RangeResponse, RPCStatus?) -> Void
  ) {
    do throws(RPCStatus) { done(try stateMachine.store.range(range), nil) } catch {
      done(RangeResponse(), error)
    }
  }

  func awaitReadIndex(_ done: @escaping (RPCStatus?) -> Void) {
    if heldReads == nil { done(failure) } else { heldReads?.append(done) }
  }

  func releaseReads(failure: RPCStatus? = nil) {
    for done in exchange(&heldReads, with: []) ?? [] { done(failure) }
  }

  func whenCompacted(_ done: @escaping () -> Void) { whenIdle(done) }

  var canAskLeader: Bool { isLeader || !hasGoLeader }

  func ask(_ queries: [LeaseQuery], _ done: @escaping ([LeaseAnswer]) -> Void) {
    if isLeader { done(queries.map { answer($0.id) }) } else { leaseQueries.append((queries, done)) }
  }

  func renewAlone(_ lease: LeaseID) -> LeaseAnswer { isLeader && isAlone ? answer(lease) : .unknown }

  private func answer(_ lease: LeaseID) -> LeaseAnswer {
    guard failure == nil else { return .unknown }
    return stateMachine.lessor.state(of: lease, now: now).map {
      .alive(ttl: $0.remaining, grantedTTL: $0.grantedTTL)
    }
      ?? .gone
  }
}

extension MemoryReplica: ReadAccounting {
  func record(_ query: ReadQuery, bytes: Int, took: TimeSpan) {}
}

extension MemoryReplica: LeaderClient {
  func call(_ request: LeaderPost, _ done: @escaping (CallOutcome<Bytes>) -> Void) {
    leaderCalls.append((request, done))
  }
  func whenWorthRepeating(_ work: @escaping () -> Void) { repetitions.append(work) }

  func repeatCalls() {
    let due = repetitions
    repetitions = []
    for work in due { work() }
  }
}

/// The members of this cluster do not change.
extension MemoryReplica: ClusterChanges {
  func addMember(_ record: MemberRecord, _ done: @escaping MembershipCompletion) { done(.failure(.unhealthy)) }
  func removeMember(_ target: MemberID, _ done: @escaping MembershipCompletion) { done(.failure(.unhealthy)) }
  func updateMember(_ target: MemberID, peerURLs: [String], _ done: @escaping MembershipCompletion) {
    done(.failure(.unhealthy))
  }
  func promote(_ target: MemberID, _ done: @escaping MembershipCompletion) { done(.failure(.unhealthy)) }
  func downgrade(
    _ request: DowngradeRequest, _ done: @escaping (Result<DowngradeResponse, RPCStatus>) -> Void
  ) { done(.failure(.noInflightDowngrade)) }
  func transferLeadership(to target: MemberID, _ done: @escaping (Bool) -> Void) { done(false) }
}

extension MemoryReplica: StoreMaintenance {
  var storeSizeBytes: Int64 { stateMachine.backend.sizeBytes }
  var storeSizeInUseBytes: Int64 { stateMachine.backend.sizeInUseBytes }
  var storeShortage: String? { nil }
  func beginDefragment(_ done: @escaping (Result<Void, BackendError>) -> Void) -> Bool {
    defragmentations += 1
    return false
  }
  func whenDurable(_ work: @escaping () -> Void) { work() }
  func frozenView() -> any FrozenView { stateMachine.backend.frozenView() }
  func captureState(_ done: @escaping (CapturedState) -> Void) { broken("a state in memory has no snapshot") }
}
