import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Request messages that depend on entries which this member has not applied yet: the one that made the caller's token, or the
/// one that gave the caller its right. Other members have applied them already, so these messages wait instead of failing.
final class DeferredMessages: MessageDeferral {
  /// A message whose token this member cannot know yet.
  private struct Deferred {
    /// The entry that made the token.
    let index: UInt64
    let deadline: Instant
    let call: ServerCall
    let message: Bytes
  }

  private let authorizer: Authorizer
  private let loop: EventLoop
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  /// Bounded by `Limits.Auth.messagesAheadOfToken`.
  private var waiting: [Deferred] = []

  init(_ member: MemberContext, _ authorizer: Authorizer) {
    self.authorizer = authorizer
    proposer = member.proposer
    status = member.status
    loop = member.loop
  }

  // MARK: Tokens

  /// Defers a message whose token was made by an entry that is not applied here; true if it did. A simple token ends in the
  /// number of that entry, from 3.5 on in that of the entry before. As etcd 3.4: auth/simple_token.go, isValidSimpleToken.
  func deferUntilTokenIsKnown(_ message: UnsafeRawBufferPointer, _ call: ServerCall) throws(RPCStatus) -> Bool {
    guard case .simple = authorizer.tokens.kind, status.memberCount > 1, case .token(let token) = call.identity
    else { return false }
    let parts = token.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 2, var index = UInt64(parts[1]) else { return false }
    if !authorizer.stateMachine.membership.isBefore35, index < .max { index += 1 }
    guard index > status.appliedIndex else { return false }
    if waiting.count >= Limits.Auth.messagesAheadOfToken { makeRoom() }
    if call.isFinished { return true }
    call.hold(message.count)
    waiting.append(
      Deferred(
        index: index, deadline: loop.now + proposer.requestTimeout, call: call, message: Bytes(message)))
    return true
  }

  /// Refuses messages of the addresses and connections that have the most waiting, and among equals those whose token is furthest
  /// ahead. Anybody can make up such tokens, and must not displace the clients that have just authenticated at another member.
  private func makeRoom() {
    waiting.removeAll { $0.call.isFinished }
    let excess: Int = waiting.count - (Limits.Auth.messagesAheadOfToken - Limits.Auth.messagesEvictedAtOnce)
    guard excess > 0 else { return }
    let sources: [[PasswordSource]] = waiting.map { .client(of: $0.call.exchange) }
    var counts: [PasswordSource: Int] = [:]
    for source in sources.joined() { counts[source, default: 0] += 1 }
    let loads: [Int] = sources.map { $0.reduce(0) { $0 + counts[$1, default: 0] } }
    let ranked: [Int] = waiting.indices.sorted {
      (loads[$0], waiting[$0].index) > (loads[$1], waiting[$1].index)
    }
    for call in ranked.prefix(excess).map({ waiting[$0].call }) { call.fail(.invalidAuthToken) }
    waiting.removeAll { $0.call.isFinished }
  }

  /// Delivers, in order, the messages whose entries are applied now. Refuses those that waited too long.
  func release() {
    guard !waiting.isEmpty else { return }
    for message in exchange(&waiting, with: []) where !message.call.isFinished {
      if message.deadline <= loop.now {
        message.call.fail(.invalidAuthToken)
      } else if message.index > status.appliedIndex {
        waiting.append(message)
      } else {
        deliver(message.message, to: message.call)
      }
    }
  }

  private func deliver(_ message: Bytes, to call: ServerCall) {
    call.hold(-message.count)
    do throws(RPCStatus) {
      try message.span.bytes.withUnsafeBytes { bytes throws(RPCStatus) in
        try call.service.receive(bytes, for: call)
      }
    } catch { call.fail(error) }
  }

  // MARK: Rights

  /// Retries a unary call that was refused for lack of a right, once, after this member has caught up; true if it will. A
  /// follower may not have applied yet what gave the caller its right.
  func retryWhenCaughtUp(
    _ message: UnsafeRawBufferPointer, _ call: ServerCall, after refusal: RPCStatus
  ) -> Bool {
    guard authorizer.isEnabled, !status.isLeader, call.method.kind == .unary, !call.didRetry,
      [.permissionDenied, .userEmpty, .userNotFound, .forwardedRoot].contains(refusal)
    else { return false }
    call.didRetry = true
    let message = Bytes(message)
    call.hold(message.count)
    proposer.awaitReadIndex { [self] failure in
      if call.isFinished { return }
      if failure == nil { deliver(message, to: call) } else { call.fail(refusal) }
    }
    return true
  }
}
