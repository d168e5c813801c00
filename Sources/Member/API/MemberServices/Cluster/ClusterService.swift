import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Cluster RPCs. As etcd 3.4: etcdserver/api/v3rpc/member.go.
final class ClusterService: Service {
  static let name = "etcdserverpb.Cluster"
  private unowned let proposer: any Proposer
  private unowned let changes: any ClusterChanges
  private unowned let status: any ReplicaStatus
  private let attempts: LeaderAttempts
  private let membership: ClusterMembership
  private let authorizer: Authorizer
  private let loop: EventLoop

  init(
    _ member: MemberContext, _ changes: any ClusterChanges, _ authorizer: Authorizer, _ attempts: LeaderAttempts
  ) {
    proposer = member.proposer
    self.changes = changes
    status = member.status
    self.attempts = attempts
    membership = member.stateMachine.membership
    self.authorizer = authorizer
    loop = member.loop
  }

  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    // As etcd 3.4.45: every user may list the members, only root may change them. See server.go,
    // checkMembershipOperationPermission.
    if call.method.name == "MemberList" {
      try authorizer.requireUser(call)
      return list(try decode(MemberListRequest.self, message), call)
    }
    try authorizer.requireAdmin(call)
    let bytes: Bytes = Bytes(message)
    try authorizer.requireV2Root(call) { [unowned self] () throws(RPCStatus) in try change(bytes.span, call) }
  }

  private func change(_ message: ByteSpan, _ call: ServerCall) throws(RPCStatus) {
    switch call.method.name {
    case "MemberAdd": try add(decode(MemberAddRequest.self, message), call)
    case "MemberRemove": remove(try decode(MemberRemoveRequest.self, message), call)
    case "MemberUpdate": try update(decode(MemberUpdateRequest.self, message), call)
    case "MemberPromote": promote(MemberID(try decode(MemberPromoteRequest.self, message).id), call)
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  /// As etcd 3.4: the header of Cluster RPCs carries no revision.
  private var header: ResponseHeader {
    var header = status.header()
    header.revision = 0
    return header
  }

  /// As etcd 3.5: etcdserver/server.go, MemberList.
  private func list(_ request: MemberListRequest, _ call: ServerCall) {
    guard request.linearizable else { return list(call) }
    proposer.awaitReadIndex { [unowned self] failure in
      if let failure { call.fail(failure) } else { list(call) }
    }
  }

  private func list(_ call: ServerCall) {
    call.reply(MemberListResponse(header: header, members: proposer.releases.members.map(\.message)))
  }

  private func add(_ request: MemberAddRequest, _ call: ServerCall) throws(RPCStatus) {
    let urls = try checked(request.peerURLs)
    let now = loop.wallSeconds
    var record = MemberRecord(
      name: "", peerURLs: urls, clusterToken: "", unixSeconds: now, isLearner: request.isLearner)
    record.isWitness = request.isWitness
    changes.addMember(record) { [unowned self, record] in
      reply(to: call, $0) { MemberAddResponse(header: header, member: record.message, members: $0) }
    }
  }

  private func remove(_ request: MemberRemoveRequest, _ call: ServerCall) {
    changes.removeMember(MemberID(request.id)) { [unowned self] in
      reply(to: call, $0) { MemberRemoveResponse(header: header, members: $0) }
    }
  }

  private func update(_ request: MemberUpdateRequest, _ call: ServerCall) throws(RPCStatus) {
    let urls = try checked(request.peerURLs)
    changes.updateMember(MemberID(request.id), peerURLs: urls) { [unowned self] in
      reply(to: call, $0) { MemberUpdateResponse(header: header, members: $0) }
    }
  }

  /// Only the leader knows the learner's progress. The request is repeated until a leader answers it.
  private func promote(_ target: MemberID, _ call: ServerCall) {
    // An earlier attempt got no answer while the member was a learner.
    var mayBeDone: Bool = false
    let done: ClusterChanges.MembershipCompletion = { [unowned self] result in
      var result: Result<[MemberRecord], RPCStatus> = result
      if mayBeDone, case .failure(.memberNotLearner) = result { result = .success(proposer.releases.members) }
      reply(to: call, result) { MemberPromoteResponse(header: header, members: $0) }
    }
    // Go leaders from 3.5 on check the client's rights again.
    let token: String? = if case .token(let token) = call.identity { token } else { nil }
    attempts.run(for: call) { [unowned self] again in
      if status.isLeader { return changes.promote(target, done) }
      let wasLearner: Bool = membership[target]?.isLearner == true
      attempts.leader.call(LeaderPost(path: "/members/promote/\(target.rawValue)", token: token)) { outcome in
        if let result = Self.members(afterPromotion: outcome) { return done(result) }
        if wasLearner { mayBeDone = true }
        again()
      }
    }
  }

  /// Nil if no leader has decided.
  private static func members(afterPromotion outcome: CallOutcome<Bytes>) -> Result<[MemberRecord], RPCStatus>?
  {
    switch outcome.read({ MemberRecord.readList($0) }) {
    case .answered(let members): .success(members)
    case .refused(404, _): .failure(.memberNotFound)
    case .refused(412, let text): .failure(text.contains("in sync") ? .learnerNotReady : .memberNotLearner)
    case .refused(_, let text), .notUnderstood(let text):
      .failure(.unmapped("member promote: unknown error(\(text))"))
    // Leaders send this refusal with status 500.
    case .noAnswer(RPCStatus.notEnoughStartedMembers.message): .failure(.notEnoughStartedMembers)
    case .noAnswer: nil
    }
  }

  private func reply(
    to call: ServerCall, _ result: Result<[MemberRecord], RPCStatus>,
    _ makeReply: ([ClusterMember]) -> some WireMessage
  ) {
    switch result {
    case .success(let members): call.reply(makeReply(members.map(\.message)))
    case .failure(let status): call.fail(status)
    }
  }

  /// As etcd 3.4: types.NewURLs.
  private func checked(_ texts: [String]) throws(RPCStatus) -> [String] {
    let urls = texts.compactMap { try? EndpointURL(parsing: $0) }
    guard !texts.isEmpty, urls.count == texts.count else { throw .badMemberURLs }
    return urls.sorted().map(\.text)
  }
}
