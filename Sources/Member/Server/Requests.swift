import Base
import Event
import Raft
import Replica
import Services
import StateMachine
import V2Tree
import Wire

/// Passes clients' requests to the replica, and those of the member itself.
final class Requests: MemberRequests, Proposer {
  let responder: Responder
  let releases: ClusterReleases
  private let replica: Replica
  private let authorizer: Authorizer
  private let loop: EventLoop
  // These two make requests themselves, so they come later, but before the first request.
  /// Admits writes.
  unowned var space: SpaceMonitor!
  unowned var compactions: Compactions!

  init(
    _ replica: Replica, _ responder: Responder, _ authorizer: Authorizer, _ releases: ClusterReleases,
    loop: EventLoop
  ) {
    self.releases = releases
    self.replica = replica
    self.responder = responder
    self.authorizer = authorizer
    self.loop = loop
  }

  var requestTimeout: TimeSpan { replica.options.requestTimeout }
  var refusesWrites: Bool { space.refusesWrites }
  func nextRequestID() -> UInt64 { replica.requestIDs.next() }

  private var stateMachine: StateMachine { replica.stateMachine }

  fileprivate var now: Instant { loop.now }

  // MARK: Writes

  /// Proposes a client's request. The client gets its reply when the request has been applied.
  func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) throws(RPCStatus) {
    call.responder = responder
    if case .compaction(let compaction) = body, compaction.physical {
      return try propose(body, for: call) { [unowned self] result in
        guard case .compaction(let reply) = result else { return responder.reply(to: call, result) }
        compactions.replyWhenRemoved(reply, to: call)
      }
    }
    try propose(body, for: call, by: call)
  }

  /// Proposes a request with the rights of a call's client. `done` gets the result and has to reply.
  func propose(
    _ body: InternalRaftRequest.Body, for call: ServerCall, then done: @escaping (ApplyResult) -> Void
  ) throws(RPCStatus) {
    try propose(body, for: call, by: ProposalCallback(done))
  }

  /// Proposes a request of the member itself.
  func proposeOwn(_ body: InternalRaftRequest.Body, _ done: @escaping (ApplyResult) -> Void) {
    do throws(RPCStatus) {
      try requireReaders(body)
      try replica.proposeOwn(body, id: replica.requestIDs.next(), by: ProposalCallback(done), now: loop.now)
    } catch { done(.failed(error)) }
  }

  private func requireReaders(_ body: InternalRaftRequest.Body) throws(RPCStatus) {
    if let refusal = releases.refusal(of: EntryKind(body)) {
      throw RPCStatus(.failedPrecondition, "etcdserver: \(refusal)")
    }
  }

  /// Proposes an encoded request of the member itself. `id` is the number inside it.
  private func proposeOwn(_ data: Bytes, id: UInt64, _ done: @escaping (ApplyResult) -> Void) {
    do throws(RPCStatus) {
      try replica.propose(data, id: id, by: ProposalCallback(done), isOwn: true, now: loop.now)
    } catch { done(.failed(error)) }
  }

  /// Proposes a request of the v2 API. Requests that the log does not accept or apply in time fail with v2's code for it.
  /// As etcd 3.4: etcdserver/v2_server.go, processRaftRequest.
  func propose(_ request: V2Request, isOwn: Bool, _ done: @escaping (V2Outcome) -> Void) {
    if let refusal = releases.refusal(of: EntryKind(request)) {
      // Not a server error: Go's client hides the text of those, and tries the next member.
      return done(.failure(V2Error(.rootIsReadOnly, cause: refusal)))
    }
    var request = request
    request.id = nextRequestID()
    let data = request.encoded()
    if data.count > replica.options.maxRequestBytes, !isOwn {
      return done(.failure(V2Error(.raftInternal, cause: RPCStatus.requestTooLarge.message)))
    }
    proposeOwn(data, id: request.id) { result in
      switch result {
      case .v2(let outcome): done(outcome)
      case .failed(let status): done(.failure(V2Error(.raftInternal, cause: status.message)))
      default: done(.done)
      }
    }
  }

  /// Proposes a change of members.
  func propose(_ change: ConfChange, _ done: @escaping (ApplyResult) -> Void) {
    do throws(RPCStatus) { try replica.propose(change, by: ProposalCallback(done), now: loop.now) } catch {
      done(.failed(error))
    }
  }

  /// Checks the caller's rights, then whether there is space, then proposes.
  private func propose(
    _ body: InternalRaftRequest.Body, for call: ServerCall, by caller: any ReplicaCaller
  ) throws(RPCStatus) {
    guard stateMachine.auth.isEnabled else { return try proposeOnce(body, for: call, by: caller) }
    let repeated = RepeatableProposal(
      body, call, caller, self, deadline: loop.now + requestTimeout)
    try proposeOnce(body, for: call, by: repeated)
  }

  fileprivate func proposeOnce(
    _ body: InternalRaftRequest.Body, for call: ServerCall, by caller: any ReplicaCaller
  ) throws(RPCStatus) {
    let id = replica.requestIDs.next()
    let request = InternalRaftRequest(
      body: body, header: try authorizer.proposalHeader(id: id, body, call))
    try requireReaders(body)
    try space.admit(cost: Quota.cost(body))
    try replica.propose(request.encoded(), id: id, by: caller, now: loop.now)
  }

  // MARK: Reads

  /// Serves a query once everything that is committed now is applied.
  func read(_ query: ReadQuery, for call: ServerCall) throws(RPCStatus) {
    if replica.isLearner { throw .notSupportedForLearner }
    call.responder = responder
    call.query = query
    try replica.read(call, now: loop.now)
  }

  /// Reads a range linearizably, with the rights of a call's client. `done` gets the response, whose header has only the
  /// revision, or the reason for the failure.
  func read(
    _ range: RangeRequest, for call: ServerCall, then done: @escaping (RangeResponse, RPCStatus?) -> Void
  ) {
    awaitReadIndex { [unowned self] failure in
      if let failure { return done(RangeResponse(), failure) }
      do throws(RPCStatus) {
        if stateMachine.auth.isEnabled { try authorizer.requireRights(toRead: .range(range), call) }
        done(try stateMachine.store.range(range), nil)
      } catch { done(RangeResponse(), error) }
    }
  }

  func awaitReadIndex(_ done: @escaping (RPCStatus?) -> Void) {
    do throws(RPCStatus) { try replica.read(ReadCallback(done), now: loop.now) } catch { done(error) }
  }

  /// Calls back with nil once it is certain that this member leads, so that it may extend leases; else with the reason.
  func confirmLeadership(_ done: @escaping (RPCStatus?) -> Void) {
    confirmLeadership(until: loop.now + requestTimeout, done)
  }

  private func confirmLeadership(until deadline: Instant, _ done: @escaping (RPCStatus?) -> Void) {
    awaitReadIndex { [unowned self] failure in
      let now = loop.clock
      if failure != nil || replica.provesLeadership(at: now) { return done(failure) }
      if now > deadline { done(.timeout) } else { confirmLeadership(until: deadline, done) }
    }
  }

  func whenAppliedSoFar(_ done: @escaping (Bool) -> Void) { replica.whenApplied(now: loop.now, done) }

  func whenCompacted(_ done: @escaping () -> Void) {
    whenAppliedSoFar { [unowned self] _ in compactions.whenIdle(done) }
  }

  func renew(_ lease: LeaseID) throws(RPCStatus) -> Int64? { try replica.renewLease(lease, now: loop.now) }
}

extension ServerCall: ReplicaCaller {
  package func applied(_ result: ApplyResult) { responder?.reply(to: self, result) }
  package func canRead() { if let query = query.take() { responder?.serve(query, for: self) } }
  package func failed(_ status: RPCStatus) { fail(status) }
}

/// Calls back with a proposal's result. Most requests need none: their `ServerCall` is the replica's caller itself.
private final class ProposalCallback: ReplicaCaller {
  private let done: (ApplyResult) -> Void
  init(_ done: @escaping (ApplyResult) -> Void) { self.done = done }
  func applied(_ result: ApplyResult) { done(result) }
  func canRead() {}
  func failed(_ status: RPCStatus) { done(.failed(status)) }
}

/// Calls back when a read may be served, or with the reason why not.
private final class ReadCallback: ReplicaCaller {
  private let done: (RPCStatus?) -> Void
  init(_ done: @escaping (RPCStatus?) -> Void) { self.done = done }
  func applied(_ result: ApplyResult) {}
  func canRead() { done(nil) }
  func failed(_ status: RPCStatus) { done(status) }
}

/// A client's proposal while authentication is on.
///
/// If users or roles change before it is applied, no member applies it. The client's rights are then checked again, and it is
/// proposed again. A client with a signed token has to repeat the request itself, because its token names the old auth
/// revision.
private final class RepeatableProposal: ReplicaCaller {
  private let body: InternalRaftRequest.Body
  private let call: ServerCall
  private let caller: any ReplicaCaller
  private unowned let requests: Requests
  private let deadline: Instant

  init(
    _ body: InternalRaftRequest.Body, _ call: ServerCall, _ caller: any ReplicaCaller, _ requests: Requests,
    deadline: Instant
  ) {
    self.body = body
    self.call = call
    self.caller = caller
    self.requests = requests
    self.deadline = deadline
  }

  func applied(_ result: ApplyResult) {
    guard case .failed(let status) = result, status == .authOldRevision, requests.now < deadline,
      !call.isFinished
    else { return caller.applied(result) }
    do throws(RPCStatus) { try requests.proposeOnce(body, for: call, by: self) } catch { caller.failed(error) }
  }

  func canRead() {}
  func failed(_ status: RPCStatus) { caller.failed(status) }
}
