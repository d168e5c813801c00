import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

// While only the authentication of the v2 API is on, the v3 API has no users, but still leads to the v2 keys and password hashes: through a
// snapshot, a new member, or a v3 root. Those calls then need a v2 user with the root role. That holds at a member without `--enable-v2`
// too, since it has the same tree.

extension Authorizer {
  var isGuardedByV2: Bool { !isEnabled && stateMachine.v2.isAuthEnabled }

  /// What Authenticate returns to such a user: the credentials that the v2 API gets with each request too. Every member can check them,
  /// and they end with the password.
  static func v2Token(_ name: String, password: String) -> String {
    "Basic " + Base64.encode("\(name):\(password)".bytes)
  }

  /// Runs `serve` at once unless `isGuardedByV2`, and otherwise when the caller has turned out to be a v2 root.
  ///
  /// - Parameter token: counts instead of the call's own credentials.
  func requireV2Root(_ call: ServerCall, token: String? = nil, _ serve: @escaping () throws(RPCStatus) -> Void)
    throws(RPCStatus)
  {
    guard isGuardedByV2 else { return try serve() }
    checkV2Root(token.map { .token($0) } ?? call.identity, for: call.exchange) { refusal in
      guard !call.isFinished else { return }
      if let refusal { return call.fail(refusal) }
      do throws(RPCStatus) { try serve() } catch { call.fail(error) }
    }
  }

  /// The same for an HTTP endpoint.
  func requireV2Root(_ exchange: Exchange, _ serve: @escaping () -> Void) {
    guard isGuardedByV2 else { return serve() }
    let identity: ClaimedIdentity =
      exchange.headers["authorization"].map { .token($0) } ?? certificateUsers.identity(of: exchange)
    checkV2Root(identity, for: exchange) { refusal in
      guard let refusal else { return serve() }
      if refusal == .tooManyRequests { return PlainText.reply(exchange, 503, "too many requests\n") }
      PlainText.reply(exchange, 401, "v2 authentication is on: needs name and password of the v2 root\n")
    }
  }

  func checkV2Root(
    _ name: String, password: String, for exchange: Exchange, _ done: @escaping (PasswordVerdict) -> Void
  ) {
    checkPassword(password, of: name, hash: v2Root(name)?.password.bytes, for: exchange, done)
  }

  private func checkV2Root(
    _ identity: ClaimedIdentity, for exchange: Exchange, _ done: @escaping (RPCStatus?) -> Void
  ) {
    switch identity {
    // After `userEmpty`, a client with a wrong password would authenticate again until its deadline.
    case .none: done(.notV2Root)
    case .forged: done(.forgedIdentity)
    case .certified(let user):
      done(refusal(of: user) ?? user.rootRefusal ?? (v2Root(user.name) == nil ? .notV2Root : nil))
    case .token(let token):
      guard let user = BasicCredentials(token) else { return done(.invalidAuthToken) }
      checkV2Root(user.name, password: user.password, for: exchange) { verdict in
        switch verdict {
        case .good: done(nil)
        case .bad: done(.notV2Root)
        case .busy: done(.tooManyRequests)
        }
      }
    }
  }

  func hasV2RootCertificate(_ call: ServerCall) -> Bool {
    switch call.identity {
    case .certified(let user): v2Root(user.name) != nil
    case .none, .token, .forged: false
    }
  }

  private func v2Root(_ name: String) -> V2User? {
    stateMachine.v2.user(name).flatMap { $0.isRoot ? $0 : nil }
  }
}

extension RPCStatus {
  fileprivate static let notV2Root: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdserver: v2 authentication is enabled, so this call needs the name and password of a v2 user with the root role"
  )
}
