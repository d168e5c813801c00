import EtcdBase
import EtcdWire

/// Something that can answer calls: the mirror, leasing, the cache, a shared stream, the proxy's member list, or a member.
///
/// A source sees only admitted calls with absolute keys, and need not know their encoding.
package protocol AnswerSource: ProxyState {
  /// Returns false to leave the call to the next source. A source that finds this out later calls `ProxyCall.passOn`.
  ///
  /// - Parameter message: the request, valid during the call. It is empty for a stream, whose requests go to `ProxyCall.answer`.
  func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool
  /// Names the source in the span of a call that ends there. By default, the span says `proxy`, or `refusal` after an error.
  var traceName: String? { get }
  /// The source comes first and accounts for calls, so it must not see one again that starts over.
  var admitsCalls: Bool { get }
}

extension AnswerSource {
  package var traceName: String? { nil }
  package var admitsCalls: Bool { false }
}

/// A part of a proxy that keeps something about the cluster, or requests of clients.
package protocol ProxyState: AnyObject {
  func dropState(_ reason: StateLoss)
  /// The proxy is stopping. Releases what others wait for, ends the streams that have no end of their own, and calls `done` once.
  func drain(_ done: @escaping () -> Void)
}

extension ProxyState {
  package func dropState(_ reason: StateLoss) {}
  package func drain(_ done: @escaping () -> Void) { done() }
}

/// Why some of what a proxy knows may no longer be true.
package enum StateLoss: Equatable {
  /// The cluster was restored or replaced, so all of the proxy's state is invalid.
  case historyChanged
  /// After a reconnection, the proxy cannot tell whether that has happened. State that is cheap to rebuild is dropped.
  case unverifiable
  /// Authentication has been enabled, and members refuse anonymous clients with this error.
  case anonymousRefused(RPCStatus)
  /// A call through this proxy may have changed users, roles or authentication.
  case permissionsChanged
  /// A call through this proxy may have granted or revoked a lease.
  case leasesChanged
}

/// An answer in progress, which receives the later events of its call.
package protocol PendingAnswer: AnyObject {
  /// A request of a stream, with absolute keys. For a unary call, its request again after a store has fetched rows from the disk.
  func receive(_ message: ByteSpan, for call: ProxyCall) throws(RPCStatus)
  func requestsEnded(_ call: ProxyCall)
  /// `ServerCall.canSend` was false, and is true again.
  func drained(_ call: ProxyCall)
  /// The last event. The call has been answered, has failed, or was cancelled.
  func ended(_ call: ProxyCall)
}

extension PendingAnswer {
  package func receive(_ message: ByteSpan, for call: ProxyCall) throws(RPCStatus) {}
  package func requestsEnded(_ call: ProxyCall) {}
  package func drained(_ call: ProxyCall) {}
}
