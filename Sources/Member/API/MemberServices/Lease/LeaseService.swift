import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMonitoring
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Lease RPCs. As etcd 3.4: etcdserver/api/v3rpc/lease.go and etcdserver/v3_server.go.
final class LeaseService: Service {
  static let name = "etcdserverpb.Lease"
  private unowned let requests: any ClientRequests
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let attempts: LeaderAttempts
  private let renewals: LeaseRenewals
  private let clients: LeaseClients
  private let stateMachine: StateMachine
  private let authorizer: Authorizer
  private let loop: EventLoop
  private let longWork: LongWork
  private let renewsAtOnce: Bool

  init(
    _ member: MemberContext, _ requests: any ClientRequests, _ authorizer: Authorizer,
    _ attempts: LeaderAttempts,
    _ renewals: LeaseRenewals
  ) {
    self.requests = requests
    proposer = member.proposer
    status = member.status
    self.attempts = attempts
    self.renewals = renewals
    clients = member.leaseClients
    stateMachine = member.stateMachine
    self.authorizer = authorizer
    loop = member.loop
    longWork = member.longWork
    renewsAtOnce = member.settings.renewsAtOnce
  }

  private var lessor: Lessor { stateMachine.lessor }

  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    switch call.method.name {
    case "LeaseGrant": try grant(decode(LeaseGrantRequest.self, message), call)
    case "LeaseRevoke": try revoke(decode(LeaseRevokeRequest.self, message), call)
    case "LeaseKeepAlive": try keepAlive(decode(LeaseKeepAliveRequest.self, message), call)
    case "LeaseTimeToLive": try timeToLive(decode(LeaseTimeToLiveRequest.self, message), call)
    case "LeaseLeases": try list(call)
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  private func grant(_ request: LeaseGrantRequest, _ call: ServerCall) throws(RPCStatus) {
    try authorizer.requireUser(call)
    var request = request
    // The proposer chooses the ID, so that every member applies the same one.
    if request.id == 0 { request.id = proposer.newLeaseID() }
    // Go's members raise it when they apply the entry. So all rows are alike.
    request.ttl = max(request.ttl, lessor.options.minimumTTL)
    if !call.isFinished, !lessor.exists(LeaseID(request.id)) {
      clients.note(LeaseID(request.id), by: authorizer.leaseClient(of: call), at: loop.now)
    }
    try requests.propose(.leaseGrant(request), for: call)
  }

  private func revoke(_ request: LeaseRevokeRequest, _ call: ServerCall) throws(RPCStatus) {
    try authorizer.requireUser(call)
    try requests.propose(.leaseRevoke(request), for: call)
  }

  // MARK: Keep-alives

  func requestsEnded(_ call: ServerCall) {
    guard call.method.name == "LeaseKeepAlive" else { return }
    if let replies = call.state as? KeepAliveReplies { replies.close() } else { call.finish() }
  }

  private func keepAlive(_ request: LeaseKeepAliveRequest, _ call: ServerCall) throws(RPCStatus) {
    try authorizer.require(call) { [stateMachine] auth, user throws(RPCStatus) in
      try auth.checkLeaseWrite(user, LeaseID(request.id), stateMachine.store)
    }
    // The header comes before the renewal, so that its revision is not newer than what the client may rely on.
    var reply: LeaseKeepAliveResponse = LeaseKeepAliveResponse(header: status.header(), id: request.id)
    guard !call.isFinished else { return }
    let replies: KeepAliveReplies = call.state as? KeepAliveReplies ?? beginKeepAlives(call)
    clients.note(LeaseID(request.id), by: replies.client, at: loop.now, isRenewal: true)
    if renewsAtOnce, replies.isEmpty, let ttl = proposer.renewAlone(LeaseID(request.id)).renewedTTL {
      reply.ttl = ttl
      return call.send(reply)
    }
    renewals.add(request.id, for: replies, ticket: replies.add(reply))
  }

  private func beginKeepAlives(_ call: ServerCall) -> KeepAliveReplies {
    let replies: KeepAliveReplies = KeepAliveReplies(call, authorizer.leaseClient(of: call))
    call.state = replies
    return replies
  }

  // MARK: Time to live

  private func timeToLive(_ request: LeaseTimeToLiveRequest, _ call: ServerCall) throws(RPCStatus) {
    try authorizer.require(call) { [stateMachine] auth, user throws(RPCStatus) in
      if request.keys { try auth.checkLeaseRead(user, LeaseID(request.id), stateMachine.store) }
    }
    attempts.run(for: call) { [unowned self] in timeToLive(request, call, again: $0) }
  }

  /// As etcd 3.4: etcdserver/v3_server.go, LeaseTimeToLive.
  private func timeToLive(_ request: LeaseTimeToLiveRequest, _ call: ServerCall, again: @escaping () -> Void) {
    if proposer.canAskLeader {
      return proposer.timeToLive(request, stateMachine, failed: again) { [unowned self] in
        reply($0, to: request, call)
      }
    }
    let forwarded: Bytes = LeaseInternalRequest(leaseTimeToLiveRequest: request).encoded()
    attempts.leader.call(LeaderPost(path: "/leases/internal", body: forwarded)) { [unowned self] outcome in
      switch outcome.read({ try? EncodedLease(internalResponse: $0) }) {
      case .answered(let lease): reply(lease, to: request, call)
      case .refused where outcome.isLeaseNotFound: reply(nil, to: request, call)
      case .refused, .noAnswer, .notUnderstood: again()
      }
    }
  }

  private func reply(_ found: EncodedLease?, to request: LeaseTimeToLiveRequest, _ call: ServerCall) {
    let lease: EncodedLease = found ?? EncodedLease(LeaseTimeToLiveResponse(id: request.id, ttl: -1))
    // The leader may know of keys that were not attached here yet when the rights were checked.
    do throws(RPCStatus) {
      try authorizer.require(call) { auth, user throws(RPCStatus) in
        try lease.checkKeys(readableBy: user, auth)
      }
    } catch { return call.fail(error) }
    lease.response(status.header()).withSpan { call.reply(encoded: $0) }
  }

  // MARK: Lists

  /// The list is linearizable, except during a lasting outage: Go etcd answers from local state, and the request has no
  /// way to ask for that. A client that wants an error then requires a leader.
  private func list(_ call: ServerCall) throws(RPCStatus) {
    if let since = status.leaderlessSince, loop.now - since >= proposer.requestTimeout {
      return try listApplied(call)
    }
    proposer.awaitReadIndex { [unowned self] failure in
      if let failure { return call.fail(failure) }
      do throws(RPCStatus) { if !call.isFinished { try listApplied(call) } } catch { call.fail(error) }
    }
  }

  private func listApplied(_ call: ServerCall) throws(RPCStatus) {
    let requested: ClosedRange<Int64>? = call.exchange.headers.leaseIDs
    let ids: ClosedRange<Int64> = requested ?? (.min ... .max)
    try authorizer.require(call) { [stateMachine] auth, user throws(RPCStatus) in
      try auth.checkLeaseList(user, of: requested, stateMachine.store)
    }
    if lessor.count <= Limits.Lease.listedLeases {
      return call.reply(LeaseLeasesResponse(lessor.leaseList, ids, status.header()))
    }
    longWork.begin { [lessor, unowned status] in
      if call.isFinished { return nil }
      let (list, header) = (lessor.leaseList, status.header())
      return { LeaseLeasesResponse(list, ids, header).encoded() }
    } _: { reply in
      reply.withSpan { call.reply(encoded: $0) }
    }
  }
}

extension LeaseLeasesResponse {
  fileprivate init(_ list: LeaseList, _ ids: ClosedRange<Int64>, _ header: ResponseHeader) {
    self.init(
      header: header,
      leases: list.sorted.filter { ids.contains($0.rawValue) }.map { LeaseStatus(id: $0.rawValue) })
  }
}
