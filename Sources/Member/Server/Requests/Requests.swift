import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Passes clients' requests to the replica, if their rights and the free space allow them.
final class Requests: ClientRequests {
  let responder: Responder
  let authorizer: Authorizer
  let admission: WriteAdmission
  let compactions: Compactions
  private let own: OwnRequests
  private let replica: Replica
  private let loop: EventLoop
  private let traces: WriteTraces?

  init(
    _ own: OwnRequests, _ responder: Responder, _ authorizer: Authorizer, _ admission: WriteAdmission,
    _ compactions: Compactions, _ traces: WriteTraces?
  ) {
    self.own = own
    replica = own.replica
    loop = own.loop
    self.responder = responder
    self.authorizer = authorizer
    self.admission = admission
    self.compactions = compactions
    self.traces = traces
  }

  var refusesWrites: Bool { admission.refusesWrites }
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

  /// Checks the caller's rights, then whether there is space, then proposes.
  private func propose(
    _ body: InternalRaftRequest.Body, for call: ServerCall, by caller: any ReplicaCaller
  ) throws(RPCStatus) {
    guard stateMachine.auth.isEnabled else { return try proposeOnce(body, for: call, by: caller) }
    let repeated = RepeatableProposal(
      body, call, caller, self, deadline: loop.now + own.requestTimeout)
    try proposeOnce(body, for: call, by: repeated)
  }

  fileprivate func proposeOnce(
    _ body: InternalRaftRequest.Body, for call: ServerCall, by caller: any ReplicaCaller
  ) throws(RPCStatus) {
    let id = replica.requestIDs.next()
    let request = InternalRaftRequest(
      body: body, header: try authorizer.proposalHeader(id: id, body, call))
    try own.requireReaders(body)
    let cost = Quota.cost(body)
    if admission.mustWait(cost: cost) {
      return try admission.wait(cost: cost, until: now + own.requestTimeout) { [unowned self] failure in
        if let status = failure ?? (call.isFinished ? .timeout : nil) { return caller.failed(status) }
        do throws(RPCStatus) { try proposeOnce(body, for: call, by: caller) } catch { caller.failed(error) }
      }
    }
    try admission.admit(cost: cost)
    // Members of some releases would apply it, and others would not.
    if stateMachine.alarms.isActive(.nospace), Quota.hasOnlyNestedPuts(body) { throw .noSpace }
    try replica.propose(request, by: caller, now: loop.now)
    if let trace = call.trace { traces?.proposed(body, id: id, trace) }
  }

  /// Passes on the error of an applied entry, unless it lacks a user only because this member had not seen authentication being enabled.
  /// No member has executed such an entry, so it is proposed again with the call's credentials.
  func answerOrRetry(_ entry: AppliedEntry) {
    guard case .failed(.userEmpty) = entry.applied.result, stateMachine.auth.isEnabled,
      let call = entry.caller as? ServerCall, !call.isFinished,
      let body = (try? InternalRaftRequest(decoding: entry.entry.data ?? []))?.body
    else {
      entry.caller?.applied(entry.applied.result)
      return
    }
    do throws(RPCStatus) { try propose(body, for: call) } catch { call.fail(error) }
  }

  // MARK: Reads

  /// Serves a query once everything that is committed now is applied.
  func read(_ query: ReadQuery, for call: ServerCall) throws(RPCStatus) {
    if replica.isLearner { throw .notSupportedForLearner }
    if !replica.isCurrent, call.exchange.headers.has("hasleader", "true") { throw .noLeader }
    call.responder = responder
    call.query = query
    try replica.read(call, now: loop.now)
  }

  /// Reads a range linearizably, with the rights of a call's client. `done` gets the response, whose header has only the
  /// revision, or the reason for the failure.
  func read(
    _ range: RangeRequest, for call: ServerCall, then done: @escaping (RangeResponse, RPCStatus?) -> Void
  ) {
    own.awaitReadIndex { [unowned self] failure in
      if let failure { return done(RangeResponse(), failure) }
      stateMachine.store.whenInMemory(range) { [unowned self] in
        do throws(RPCStatus) {
          if stateMachine.auth.isEnabled { try authorizer.requireRights(toRead: .range(range), call) }
          done(try stateMachine.store.range(range), nil)
        } catch { done(RangeResponse(), error) }
      }
    }
  }

  func whenCompacted(_ done: @escaping () -> Void) {
    own.whenAppliedSoFar { [unowned self] _ in compactions.whenIdle(done) }
  }
}

extension ServerCall: ReplicaCaller, ClientCaller {
  package var call: ServerCall { self }
  package func applied(_ result: ApplyResult) { responder?.reply(to: self, result) }
  package func canRead() { if let query = query.take() { responder?.serve(query, for: self) } }
  package func failed(_ status: RPCStatus) { fail(status) }
}

/// A client's proposal while authentication is on.
///
/// If users or roles change before it is applied, no member applies it. The client's rights are then checked again, and it is
/// proposed again.
private final class RepeatableProposal: ReplicaCaller, ClientCaller {
  private let body: InternalRaftRequest.Body
  let call: ServerCall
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
