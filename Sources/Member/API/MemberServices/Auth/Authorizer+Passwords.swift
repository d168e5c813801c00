import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// Result of a password check.
enum PasswordVerdict { case good, bad, busy }

// Passwords in requests: of Authenticate, of the v2 API, of HTTP pages.

extension Authorizer {
  /// Checks a password against a user's stored hash, which is nil for an unknown user. `done` may run at once, and does not run
  /// once the client has gone.
  ///
  /// An unknown user takes as long as a wrong password: the time must not tell which users exist.
  func checkPassword(
    _ password: String, of user: String, hash: Bytes?, for exchange: Exchange,
    _ done: @escaping (PasswordVerdict) -> Void
  ) {
    // Go etcd lets an account have the empty password, also by accident.
    guard !password.isEmpty, let compared = hash ?? stateMachine.auth.rootPasswordHash(of: AuthStore.root)
    else {
      return done(.bad)
    }
    let isUser = hash != nil
    if isUser, passwords.isVerified(password, compared) { return done(.good) }
    passwords.begin(
      .check(password: password, hash: compared), from: .client(of: exchange, user: isUser ? user : nil),
      isCancelled: { exchange.isClosed }
    ) { outcome in
      switch outcome {
      case .checked(let isGood): done(isGood && isUser ? .good : .bad)
      default: done(.busy)
      }
    }
  }

  /// Checks name and password of a v3 user with the role root, for requests that cannot carry a v3 token.
  func checkRootPassword(
    _ credentials: BasicCredentials, for exchange: Exchange, _ done: @escaping (PasswordVerdict) -> Void
  ) {
    checkPassword(
      credentials.password, of: credentials.name,
      hash: stateMachine.auth.rootPasswordHash(of: credentials.name),
      for: exchange, done)
  }

  /// As `requireRoot`, but while authentication is off, the request needs the password of a user with the root role.
  package func requireRootAlways(_ request: PageRequest, _ serve: @escaping () -> Void) {
    if isEnabled { return requireRoot(request, serve) }
    let refuse = {
      PlainText.reply(request.exchange, 401, "this needs credentials even while authentication is off\n")
    }
    guard let credentials = request.exchange.headers["authorization"].flatMap({ BasicCredentials($0) }) else {
      return refuse()
    }
    let hash = stateMachine.auth.rootPasswordHash(of: credentials.name, evenIfDisabled: true)
    checkPassword(credentials.password, of: credentials.name, hash: hash, for: request.exchange) {
      $0 == .good ? serve() : refuse()
    }
  }

  /// A page for GET that `requireRoot` guards.
  package func rootPage(_ page: @escaping (PageRequest) -> Void) -> Route {
    .get { [self] request in requireRoot(request) { page(request) } }
  }

  /// Runs `serve` if a page may be served: while authentication of v3 or v2 is on, only for root, with basic authentication,
  /// a token or a client certificate.
  package func requireRoot(_ request: PageRequest, _ serve: @escaping () -> Void) {
    let exchange = request.exchange
    guard isEnabled else { return requireV2Root(exchange, serve) }
    let field = exchange.headers["authorization"]
    do throws(RPCStatus) {
      if field == nil, try hasRootCertificate(exchange) { return serve() }
    } catch { return PlainText.reply(exchange, 403, "\(error.message)\n") }
    if let field, let user = credential(ofToken: field, for: exchange) {
      do throws(RPCStatus) { try stateMachine.auth.checkAdmin(user) } catch {
        // Another user can open the page, another password cannot.
        return PlainText.reply(exchange, 403, "\(error.message)\n")
      }
      return serve()
    }
    guard let credentials = field.flatMap({ BasicCredentials($0) }) else {
      return PlainText.reply(exchange, 401, "authentication is on: needs name and password of root\n")
    }
    checkRootPassword(credentials, for: exchange) { verdict in
      switch verdict {
      case .good: serve()
      case .bad: PlainText.reply(exchange, 401, "authentication is on: needs name and password of root\n")
      case .busy: PlainText.reply(exchange, 503, "too many requests\n")
      }
    }
  }

  private func hasRootCertificate(_ exchange: Exchange) throws(RPCStatus) -> Bool {
    guard let user = try credential(ofCertified: certificateUsers.identity(of: exchange)) else { return false }
    if (try? stateMachine.auth.checkAdmin(user)) != nil { return true }
    // The console would answer status 401 with its sign-in dialog.
    if exchange.asksForCertificateUser { throw .permissionDenied }
    return false
  }
}
