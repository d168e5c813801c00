import Base
import Config
import Event
import HTTP
import MemoryNetwork
import Platform
import Replica
import Services
import StateMachine
import Storage
import Telemetry
import Wire

@testable import Server
@testable import Transport

extension MemoryReplica: MemberRequests {
  func nextRequestID() -> UInt64 { 1000 + appliedIndex }

  func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) throws(RPCStatus) {
    proposeOwn(body) { [self] result in
      switch result {
      case .put: call.reply(PutResponse(header: header()))
      case .deleteRange(let result): call.reply(DeleteRangeResponse(header: header(), deleted: result.deleted))
      case .txn(let response): call.reply(response)
      case .leaseGrant(let response): call.reply(response)
      case .leaseRevoke(let response): call.reply(response)
      case .compaction(let reply): compactions?.replyWhenRemoved(reply, to: call)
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

  func awaitReadIndex(_ done: @escaping (RPCStatus?) -> Void) { done(failure) }
  func confirmLeadership(_ done: @escaping (RPCStatus?) -> Void) { done(failure) }

  func whenAppliedSoFar(_ done: @escaping (Bool) -> Void) { done(true) }

  func whenCompacted(_ done: @escaping () -> Void) {
    if let compactions { compactions.whenIdle(done) } else { done() }
  }

  func renew(_ lease: LeaseID) throws(RPCStatus) -> Int64? {
    stateMachine.lessor.state(of: lease, now: now)?.grantedTTL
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
  func beginDefragment() -> Bool {
    defragmentations += 1
    return false
  }
  func takeDefragmentResult() -> Result<Void, BackendError>? { nil }
  func whenDurable(_ work: @escaping () -> Void) { work() }
  func frozenView() -> any FrozenView { stateMachine.backend.frozenView() }
  func captureState(_ done: @escaping (CapturedState) -> Void) { broken("a state in memory has no snapshot") }
}

/// The services of a member over a state in memory, with clients of the JSON gateway.
final class ServiceBench {
  let replica = MemoryReplica()
  let loop = EventLoop()
  let metrics = Metrics()
  let services: ClientServices
  let dispatcher: CallDispatcher
  private let completions = Mailbox<PasswordPool.Completion>()

  init() throws {
    let settings = Settings.defaults
    let tokens = try TokenProvider(settings, .silent)
    let completions = completions
    let passwords = PasswordPool(keys: []) { completions.post($0) }
    let authorizer = Authorizer(replica.stateMachine, tokens: tokens, passwords: passwords, loop: loop)
    let rights = CallerRights(users: replica.stateMachine.auth, checks: authorizer)
    let responder = Responder(
      store: replica.stateMachine.store, rights: rights, status: replica, accounting: replica, loop: loop,
      requestBytes: settings.maxRequestBytes)
    replica.responder = responder
    services = ClientServices(
      .init(requests: replica, status: replica, leader: replica, changes: replica, storage: replica), responder,
      rights, stateMachine: replica.stateMachine, authorizer: authorizer, tokens: tokens,
      settings: settings,
      metrics: metrics, loop: loop, longWork: LongWork(loopTasks: Mailbox<LoopTask>()), log: .silent)
    dispatcher = services.clientDispatcher(pages: Pages(PageTable(), access: nil, log: .silent))
    replica.now = loop.now
    replica.stateMachine.lessor.promote(now: loop.now, extension: .zero)
  }

  deinit { services.authorizer.passwords.stop() }

  func client() -> MemoryClient { MemoryClient(dispatcher) }

  /// Sends one request over a connection of its own and returns the reply after the end of the turn.
  func post(_ path: String, _ json: String, _ headers: [String] = []) -> MemoryClient.Reply {
    let client = client()
    let first = client.request("POST", path, headers, body: json.bytes)
    endTurn()
    return first.status == 0 ? MemoryClient.Reply(client.output()) : first
  }

  /// What a member does at the end of each turn, until nothing is left to do.
  func endTurn() {
    for _ in 0..<4 {
      replica.responder?.scheduler.step()
      services.renewals.step()
      services.watch.deliver()
      services.locks.settle()
      services.hashes.step()
    }
  }

  /// Waits for a thread that checks a password.
  func finishPasswords() {
    for completion in completions.waitForAll() ?? [] { services.authorizer.passwords.finish(completion) }
  }
}
