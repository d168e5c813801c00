import EtcdBase
import EtcdInterfaces
import EtcdMVCC
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Keeps a member from judging a request by state that other members have changed already. Such a request waits for a read index and is
/// then handled from the start. Ordinary requests that pass their checks never wait here, because their entries are checked again when
/// they are applied.
final class DeferredMessages: MessageDeferral {
  private let authorizer: Authorizer
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  /// By `Method.id`.
  private let isAdministrative: [Bool] = EtcdWire.Method.all.map(\.isAdministrative)

  init(_ member: MemberContext, _ authorizer: Authorizer) {
    self.authorizer = authorizer
    proposer = member.proposer
    status = member.status
  }

  func deferUntilUsersAreCurrent(_ message: ByteSpan, _ call: ServerCall) -> Bool {
    guard status.mayLag(behind: call), isAdministrative[call.method.id] || hasFutureToken(call) else {
      return false
    }
    wait(message, call)
    return true
  }

  func retryWhenCaughtUp(_ message: ByteSpan, _ call: ServerCall, after refusal: RPCStatus)
    -> Bool
  {
    // The size of a transaction includes the keys that it compares and reads.
    let dependsOnState: Bool =
      refusal.dependsOnState || refusal == .requestTooLarge && call.method.name == "Txn"
    guard dependsOnState, status.mayLag(behind: call), !call.isFinished else { return false }
    // These calls work without a quorum, so an outage must not hide the reason why one is refused.
    wait(message, call, fallback: call.method.describesThisMember ? refusal : nil)
    return true
  }

  /// - Parameter fallback: the error for the client if no read index can be had, instead of the reason for that.
  private func wait(_ message: ByteSpan, _ call: ServerCall, fallback: RPCStatus? = nil) {
    let count: Int = call.pause(at: message)
    proposer.awaitReadIndex { failure in
      if let failure { call.refuse(fallback ?? failure) } else { call.resume(confirmed: count) }
    }
  }

  /// True if the call's token was made by an entry that is not applied here. A simple token ends in the number of that entry, from 3.5 on
  /// in that of the entry before. As etcd 3.4: auth/simple_token.go, isValidSimpleToken.
  private func hasFutureToken(_ call: ServerCall) -> Bool {
    guard case .token(let token) = call.identity else { return false }
    guard case .simple = authorizer.tokens.kind else {
      let revision: UInt64 = authorizer.subject(ofSigned: token, for: call.exchange)?.credential.revision ?? 0
      return revision > authorizer.stateMachine.auth.revision
    }
    let parts = token.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 2, var index = UInt64(parts[1]) else { return false }
    if !authorizer.stateMachine.membership.isBefore35, index < .max { index += 1 }
    return index > status.appliedIndex
  }
}

extension RPCStatus {
  /// True for the refusals that a member makes from its users or keys before it proposes or reads anything.
  var dependsOnState: Bool {
    [
      .permissionDenied, .userEmpty, .userNotFound, .forwardedRoot, .invalidAuthToken, .authOldRevision,
      .futureRevision, .compacted, .replyTooLarge, .badLeaderTransferee, .leaseNotFound, .keyNotFound,
      .certificateRevoked, .proxyCertificateRevoked, .rootThroughIssuedProxy,
    ].contains(self)
  }
}

extension EtcdWire.Method {
  /// True for changes that need the root role. Applying their entries does not reveal whether the caller's token had been revoked.
  fileprivate var isAdministrative: Bool {
    if service == AuthService.name { return !["Authenticate", "AuthStatus"].contains(name) }
    if service == ClusterService.name { return name != "MemberList" }
    return ["Compact", "Alarm", "MoveLeader", "Downgrade"].contains(name)
  }
}
