import EtcdBase

/// The circumstances of one request, which decide what its reply may be.
final class Attempt: CustomStringConvertible {
  let client: String
  let endpoint: ServerHost
  let sentAt: Instant = now
  let timeout: TimeSpan?
  /// The last entry that was committed when the request was sent.
  let floor: Int = truth.index
  /// What this process of the endpoint had returned by then.
  let returned: ReturnedRevisions
  var isAnsweredByMember: Bool = false
  var isRangeStream: Bool = false
  private let token: Token?
  let starts: Int

  init(by client: String, at endpoint: ServerHost, token: Token?, timeout: TimeSpan?) {
    self.client = client
    self.endpoint = endpoint
    self.token = token
    self.timeout = timeout
    returned = endpoint.returned
    starts = endpoint.starts
  }

  /// Empty without a token.
  var user: String { token?.user ?? "" }
  var tokenRequestedAt: Instant { token?.requestedAt ?? now }

  var hasOfflineToken: Bool { token?.isOffline == true }

  func isTokenRevoked(in state: State) -> Bool {
    token.map { $0.isOffline || state.access.tokensRevokedAt($0.user) > $0.entries.upperBound } ?? true
  }
  /// A mirror's token stands for a name and a password, so it also belongs to a new user who has the same ones.
  func isUserDeleted(in state: State) -> Bool {
    guard let token, !token.isOffline else { return false }
    return state.access.deletedAt[user] ?? 0 > token.entries.upperBound
  }
  func isPasswordChanged(in state: State) -> Bool {
    guard let token else { return false }
    if token.isOffline { return truth.isPasswordReplaced(of: user, in: state) }
    return state.access.passwordChangedAt[user] ?? 0 > token.entries.upperBound
  }

  /// A member that has not seen the changes of users since a JWT was issued may be unable to tell that its password is the same.
  func mayTokenBeRevoked(in state: State) -> Bool {
    if hasOfflineToken { return true }
    if world.plan.usesJWT, let token {
      return state.access.revision > truth.steps[token.entries.lowerBound].state.access.revision
    }
    return token.map { state.access.tokensRevokedAt($0.user) > $0.entries.lowerBound } ?? false
  }

  var description: String {
    "\(client)\(user.isEmpty ? "" : " as \(user)") at \(endpoint.name) (sent at \(sentAt.text))"
  }
}

struct Token {
  var text: String
  let user: String
  let requestedAt: Instant
  /// One of these has created it.
  let entries: ClosedRange<Int>
  /// A proxy has issued it during an outage.
  var isOffline: Bool = false
}
