import EtcdBase
import EtcdMVCC
import EtcdWire

/// What the caller of a long-running call, such as a watch, may do now.
///
/// The caller was authenticated when the call began. An expired token or a newer auth revision does not take that
/// back: Go's client keeps one token for the life of a stream, and does not retry a watch that the server cancels.
package enum StandingAccess: Equatable, Sendable {
  case unrestricted
  case limited(read: KeyIntervals, write: KeyIntervals)
  case refused(RPCStatus)

  /// The error that a new request to read this range would get; nil if it is permitted.
  package func refusal(toRead range: KeyRange) -> RPCStatus? {
    switch self {
    case .unrestricted: nil
    case .limited(let read, _):
      read.contains(key: range.key, rangeEnd: range.rangeEnd) ? nil : .permissionDenied
    case .refused(let status): status
    }
  }

  /// The error that a new request to write this key would get; nil if it is permitted.
  package func refusal(toWrite key: Bytes) -> RPCStatus? {
    switch self {
    case .unrestricted: nil
    case .limited(_, let write): write.contains(key) ? nil : .permissionDenied
    case .refused(let status): status
    }
  }
}

extension RPCStatus {
  /// Clients retry after this code, and are then authenticated again.
  package static let userUncertain: RPCStatus = RPCStatus(
    .unavailable, "etcdserver: users changed while this member was catching up; retry the call")

  /// True for a refusal of `StandingAccess` that concerns the caller's token, and not its user's permissions.
  package var needsNewToken: Bool { self == .userUncertain || self == .invalidAuthToken }
}

extension AuthStore {
  /// The present permissions of a caller who was authenticated earlier; `caller` is nil for an anonymous one. A user who was deleted
  /// and added again under the same name is another user.
  ///
  /// - Parameter byPassword: the caller was authenticated by a password or a token, so a new password ends its access.
  package func standingAccess(of caller: Credential?, byPassword: Bool = false) -> StandingAccess {
    guard isEnabled else { return .unrestricted }
    guard let caller else { return .refused(.userEmpty) }
    let key = Key(caller.user)
    guard let user = users[key], user.addedAt <= caller.revision else { return .refused(.permissionDenied) }
    if caller.revision < user.uncertainBefore { return .refused(.userUncertain) }
    if byPassword, caller.revision < user.passwordSetAt { return .refused(.invalidAuthToken) }
    if user.isRoot { return .unrestricted }
    let permissions: Permissions = permissions(of: key, user)
    return .limited(read: permissions.read, write: permissions.write)
  }
}
