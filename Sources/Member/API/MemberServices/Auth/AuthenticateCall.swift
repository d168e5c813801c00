import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdTLS
import EtcdWire

/// One Authenticate call: waits for the read index, checks the password on another thread, then proposes an entry by which every
/// member creates the token. Starts over if users changed meanwhile. As etcd 3.4: etcdserver/v3_server.go, Authenticate.
///
/// Neither the password nor the token may get into a log line or into the Raft log.
final class AuthenticateCall {
  private let service: AuthService
  private let call: ServerCall
  private let request: AuthenticateRequest
  private var attempts = 0

  init(_ service: AuthService, _ call: ServerCall, _ request: AuthenticateRequest) {
    self.service = service
    self.call = call
    self.request = request
  }

  private var auth: AuthStore { service.authorizer.stateMachine.auth }

  func begin() throws(RPCStatus) {
    if service.status.isStopping { throw .stopped }
    call.hold(request.name.utf8.count + request.password.utf8.count)
    service.proposer.awaitReadIndex { [self] failure in
      if let failure { call.fail(failure) } else { checkPassword() }
    }
  }

  private func checkPassword() {
    guard !call.isFinished else { return }
    // Go etcd 3.4 would refuse the token of a v2 root, and log it with the password in it.
    if service.authorizer.isGuardedByV2, !service.proposer.releases.hasGo34 { return checkV2Root() }
    do throws(RPCStatus) {
      let stored = try auth.passwordHash(of: request.name)
      service.authorizer.checkPassword(
        request.password, of: request.name, hash: stored?.hash, for: call.exchange
      ) { [self] verdict in
        switch (verdict, stored) {
        case (.good, let stored?): createToken(checkedAt: stored.revision, hash: stored.hash)
        case (.busy, _): call.fail(.tooManyRequests)
        default: refuse(.authFailed)
        }
      }
    } catch { refuse(error) }
  }

  /// Other clients learn that authentication is off, as they expect, and go on without a token.
  private func checkV2Root() {
    service.authorizer.checkV2Root(request.name, password: request.password, for: call.exchange) {
      [self] verdict in
      switch verdict {
      case .good: reply(Authorizer.v2Token(request.name, password: request.password))
      case .bad: call.fail(.authNotEnabled)
      case .busy: call.fail(.tooManyRequests)
      }
    }
  }

  private func refuse(_ status: RPCStatus) {
    if status != .authNotEnabled {
      service.log.paced(by: request.name)?(
        .warning, "invalid authentication request to user \(request.name) was issued")
    }
    call.fail(status)
  }

  private func createToken(checkedAt revision: UInt64, hash: Bytes) {
    guard !call.isFinished else { return }
    var prefix = ""
    if case .simple = service.authorizer.tokens.kind { prefix = secureRandomLetters(16) }
    let entry = InternalAuthenticateRequest(name: request.name, simpleToken: prefix)
    service.proposer.proposeOwn(.authenticate(entry)) { [self] result in
      applied(result, checkedAt: revision, hash: hash)
    }
  }

  private func applied(_ result: ApplyResult, checkedAt revision: UInt64, hash: Bytes) {
    switch result {
    case .signedIn(let user, let token):
      guard revision == auth.revision else { return retry() }
      guard token.isEmpty else { return reply(token) }
      sign(
        WebToken.Subject(
          user, passwordStamp: AuthStore.stamp(ofHash: hash), timeline: service.authorizer.timeline))
    case .failed(let status): call.fail(status)
    default: call.fail(.missingResult)
    }
  }

  private func retry() {
    attempts += 1
    if attempts < Limits.Auth.signInAttempts { checkPassword() } else { call.fail(.authOldRevision) }
  }

  private func sign(_ subject: WebToken.Subject) {
    guard service.authorizer.tokens.key?.canSign == true else {
      return call.fail(.unmapped("auth: token signing attempted with verify-only key"))
    }
    let now = service.loop.wallSeconds
    let expiry = now + service.authorizer.tokens.signedTTL.nanoseconds / 1_000_000_000
    // A cached password costs no check, so the signature must count for the user, or it could starve the checks of the others.
    service.authorizer.passwords.begin(
      .sign(subject, expiry: expiry), from: [.tokenOwner(request.name)],
      isCancelled: { [call] in call.isFinished }
    ) { [self] outcome in
      if case .dropped = outcome { return call.fail(.tooManyRequests) }
      guard case .signed(let token?) = outcome else {
        return call.fail(.unmapped("auth: a token could not be signed"))
      }
      reply(token)
    }
  }

  private func reply(_ token: String) {
    call.reply(AuthenticateResponse(header: service.status.header(), token: token))
  }
}
