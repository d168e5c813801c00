import EtcdBase
import EtcdMVCC
import EtcdWire

/// What members have allowed a client to read.
package struct ReadPermissions: Equatable {
  package var readable: KeyIntervals
  /// False if these are only the ranges that were tried, so that the client may have more.
  package var isComplete: Bool

  package init(_ ranges: [KeyRange], isComplete: Bool) {
    readable = KeyIntervals(merging: ranges)
    self.isComplete = isComplete
  }
}

/// Decides on a request during an outage. It implements the table in docs/mirror.md.
package struct OutageRule {
  package enum Decision: Equatable { case allow, refuse(RPCStatus), forward }

  package enum Caller {
    case anonymous
    /// A new login would replace the token.
    case token
    /// A certificate, or a user that only another mirror has saved. A new login would not help.
    case user
  }

  private let caller: Caller
  private let permissions: ReadPermissions?
  private let canLogIn: () -> Bool
  private let canForward: Bool

  /// - Parameters:
  ///   - permissions: nil if the mirror does not know the caller.
  ///   - canLogIn: the mirror has saved a password.
  ///   - canForward: an endpoint may still answer this request, such as another mirror.
  package init(
    _ caller: Caller, _ permissions: ReadPermissions?, canLogIn: @autoclosure @escaping () -> Bool,
    canForward: Bool
  ) {
    self.caller = caller
    self.permissions = permissions
    self.canLogIn = canLogIn
    self.canForward = canForward
  }

  /// Clients retry this error at their next endpoint. Go's client retries a login or a transaction only after this text (clientv3/retry.go).
  package static let unknownCaller: RPCStatus = RPCStatus(.unavailable, "there is no connection available")

  /// - Parameter covers: whether the request reads only these keys.
  package func decide(covers: (KeyIntervals) -> Bool) -> Decision {
    if let permissions, covers(permissions.readable) { return .allow }
    if permissions?.isComplete == true { return .refuse(.permissionDenied) }
    if canForward { return .forward }
    guard caller != .user, canLogIn() else { return .refuse(Self.unknownCaller) }
    return .refuse(caller == .token ? .invalidAuthToken : .userEmpty)
  }
}
