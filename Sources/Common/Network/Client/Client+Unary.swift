import EtcdBase
import EtcdEvent
import EtcdTLS
import EtcdWire

/// A method with one request and one reply, and its retry policy.
package struct Unary<Query: WireMessage, Reply: WireMessage>: Sendable {
  package let method: EtcdWire.Method
  let policy: @Sendable (Query) -> RetryPolicy

  /// - Parameter path: `Service/Method`, in the package `etcdserverpb`.
  init(_ path: String, policy: @escaping @Sendable (Query) -> RetryPolicy) {
    method = EtcdRPC.method("/etcdserverpb." + path)
    self.policy = policy
  }

  init(_ path: String, _ policy: RetryPolicy = .once) { self.init(path, policy: { _ in policy }) }

  private init(repeating method: EtcdWire.Method) {
    self.method = method
    policy = { _ in .repeatable }
  }

  /// For a caller whose request does no harm if it is executed twice, or long after the call has ended.
  package var repeatable: Unary { Unary(repeating: method) }
}

extension Client {
  /// Calls a method, and retries if `unary.policy` allows. Calls `done` once, after this method has returned.
  package func call<Query: WireMessage, Reply: WireMessage>(
    _ unary: Unary<Query, Reply>, _ query: Query, deadline: Instant?,
    requiresLeader: Bool = false, receiveBytes: Int = Limits.Client.receiveBytes,
    _ done: @escaping (Result<Reply, RPCFailure>) -> Void
  ) {
    let bytes = query.encoded()
    guard bytes.count <= settings.sendBytes else {
      let text = "trying to send message larger than max (\(bytes.count) vs. \(settings.sendBytes))"
      return loop.post { done(.failure(RPCFailure(RPCStatus(.resourceExhausted, text)))) }
    }
    let options = RPCOptions(deadline: deadline, requiresLeader: requiresLeader, receiveBytes: receiveBytes)
    RetryingCall(
      client: self, method: unary.method, query: bytes, policy: unary.policy(query), options: options
    ) {
      done($0.flatMap(Client.decode))
    }.start(attempt: 0)
  }

  /// Makes one attempt of a unary call. Calls `done` once, after this method has returned.
  @discardableResult
  package func attempt(
    _ method: EtcdWire.Method, _ query: Bytes, _ options: RPCOptions,
    _ done: @escaping (Result<Bytes, RPCFailure>) -> Void
  ) -> RPC {
    if method == EtcdRPC.leaseKeepAlive { return renew(query, options, done) }
    var reply: Bytes?
    let rpc = open(method, options, onMessage: { reply = Bytes($0) }) { failure in
      if let failure { return done(.failure(failure)) }
      guard let reply else {
        return done(.failure(RPCFailure(RPCStatus(.internalError, "server closed the stream without a reply"))))
      }
      done(.success(reply))
    }
    rpc.send(query)
    rpc.finish()
    return rpc
  }

  /// The stream stays open until the reply, because Go's gRPC proxy cancels a stream whose requests have ended.
  private func renew(
    _ query: Bytes, _ options: RPCOptions, _ done: @escaping (Result<Bytes, RPCFailure>) -> Void
  ) -> RPC {
    weak var stream: RPC?
    let rpc = open(EtcdRPC.leaseKeepAlive, options) { reply in
      let bytes = Bytes(reply)
      withExtendedLifetime(stream) {
        stream?.cancel()
        done(.success(bytes))
      }
    } onEnd: {
      done(.failure($0 ?? RPCFailure(.noLeader)))
    }
    stream = rpc
    rpc.send(query)
    return rpc
  }

  /// As `attempt`, for a request that is safe to repeat. A long-lived client does not wait for a slow endpoint.
  func hedgedAttempt(
    _ method: EtcdWire.Method, _ query: Bytes, _ options: RPCOptions,
    _ done: @escaping (Result<Bytes, RPCFailure>) -> Void
  ) {
    if let longLivedBalancer {
      HedgedCall(self, longLivedBalancer, method, query, options, done)
    } else {
      attempt(method, query, options, done)
    }
  }

  package static func decode<Reply: WireMessage>(_ bytes: Bytes) -> Result<Reply, RPCFailure> {
    do throws(DecodeError) { return .success(try Reply(decoding: bytes)) } catch {
      return .failure(
        RPCFailure(RPCStatus(.internalError, "grpc: failed to unmarshal the received message \(error)")))
    }
  }

  /// Gets the token for later calls. Succeeds without one if authentication is not enabled.
  package func signIn(deadline: Instant?, requiresLeader: Bool = false, _ done: @escaping (RPCFailure?) -> Void)
  {
    signIn(with: EtcdRPC.authenticate, deadline: deadline, requiresLeader: requiresLeader, done)
  }

  private func signIn(
    with unary: Unary<AuthenticateRequest, AuthenticateResponse>, deadline: Instant?, requiresLeader: Bool,
    passwords: ArraySlice<String>? = nil, _ done: @escaping (RPCFailure?) -> Void
  ) {
    guard settings.canSignIn else { return loop.post { done(nil) } }
    token = ""
    let passwords: ArraySlice<String> = passwords ?? passwordsToTry()[...]
    let query = AuthenticateRequest(name: settings.user, password: passwords.first ?? "")
    call(unary, query, deadline: deadline, requiresLeader: requiresLeader) {
      [weak self] result in
      switch result {
      case .success(let reply):
        self?.token = reply.token
        self?.acceptedPassword = query.password
        done(nil)
      case .failure(var failure):
        if failure.means(.authFailed), passwords.count > 1, let self {
          return self.signIn(
            with: unary, deadline: deadline, requiresLeader: requiresLeader, passwords: passwords.dropFirst(),
            done)
        }
        if failure.means(.authFailed) {
          do throws(PasswordFile.Fault) { _ = try self?.settings.passwordFile?.read() } catch {
            failure.hint = error.description
          }
        }
        done(failure.means(.authNotEnabled) ? nil : failure)
      }
    }
  }

  /// The last accepted password follows that of the file, so that the file can be changed before the cluster is.
  private func passwordsToTry() -> [String] {
    var candidates: [String?] = [acceptedPassword, settings.password, settings.markedPassword]
    if let secret = try? settings.passwordFile?.read() {
      candidates = [secret.text, secret.markedText, acceptedPassword ?? settings.password]
    } else if let acceptedPassword, settings.passwordFile != nil {
      candidates = [acceptedPassword]
    }
    var seen: Set<String> = []
    return candidates.compactMap { $0 }.filter { seen.insert($0).inserted }
  }

  /// True if a login was refused that may succeed once the password file has the new password.
  fileprivate func awaitsNewPassword(after failure: RPCFailure) -> Bool {
    longLivedBalancer != nil && settings.passwordFile != nil && failure.means(.authFailed)
  }

  fileprivate func after(_ pause: TimeSpan, _ work: @escaping () -> Void) {
    var timer: Timer?
    timer = Timer(loop, after: pause) {
      // The timer and this closure hold each other until it fires.
      _ = timer.take()
      work()
    }
  }

  /// Gets a new token in the background, after a call has timed out. Go etcd holds a call until it has applied the Raft index in the call's
  /// token, which after a restore may be never. The old token stays in use meanwhile, because authentication needs a quorum.
  fileprivate func replaceUnansweredToken() {
    guard settings.canSignIn, !token.isEmpty, nextTokenReplacement.map({ now >= $0 }) ?? true else { return }
    nextTokenReplacement = now + Limits.Client.tokenReplacementTime
    let query = AuthenticateRequest(name: settings.user, password: acceptedPassword ?? settings.password)
    attempt(EtcdRPC.authenticate.method, query.encoded(), RPCOptions(deadline: nextTokenReplacement)) {
      [self] in
      if let reply = try? AuthenticateResponse(decoding: $0.get()) { token = reply.token }
    }
  }

  /// True if a call that failed with `failure` should be retried with a new token. Clients known by their certificate have no
  /// token to renew, but `authOldRevision` means that users changed during the call, so it may be repeated.
  ///
  /// As etcd 3.4: clientv3/retry_interceptor.go, shouldRefreshToken and refreshToken.
  func wantsToken(_ failure: RPCFailure) -> Bool {
    if failure.means(.authOldRevision) { return true }
    return settings.canSignIn && (failure.means(.userEmpty) || failure.means(.invalidAuthToken))
  }

  /// Signs in again before reopening a stream: if a restart broke the stream, the token may be lost too. As etcd 3.4:
  /// clientv3/retry_interceptor.go, streamClientInterceptor.
  ///
  /// A stream that a witness or learner has refused keeps its token. Endpoints take turns, so with a sign-in before each attempt, the
  /// stream could get the same one every time.
  func renewToken(after failure: RPCFailure?, _ done: @escaping (RPCFailure?) -> Void) {
    let isWrongEndpoint: Bool = [RPCStatus.notSupportedForLearner, .notSupportedForWitness].contains {
      failure?.means($0) == true
    }
    guard settings.canSignIn, !isWrongEndpoint else { return done(nil) }
    signIn(with: EtcdRPC.authenticateOnce, deadline: nil, requiresLeader: false) { [weak self] failure in
      guard let failure,
        RetryPolicy.repeatable.allows(failure) || self?.awaitsNewPassword(after: failure) == true
      else { return done(failure) }
      // The stream retries after UNAVAILABLE, with its own backoff.
      done(RPCFailure(RPCStatus(.unavailable, failure.status.message)))
    }
  }
}

/// One unary call with its attempts. As etcd 3.4: clientv3/retry_interceptor.go, unaryClientInterceptor.
private struct RetryingCall {
  let client: Client
  let method: EtcdWire.Method
  let query: Bytes
  let policy: RetryPolicy
  let options: RPCOptions
  let done: (Result<Bytes, RPCFailure>) -> Void

  func start(attempt: Int) {
    let hadToken: Bool = !client.token.isEmpty
    let ended: (Result<Bytes, RPCFailure>) -> Void = { result in
      guard case .failure(let failure) = result else { return done(result) }
      failed(failure, attempt: attempt, hadToken: hadToken)
    }
    if policy == .repeatable || method == EtcdRPC.authenticate.method {
      client.hedgedAttempt(method, query, options, ended)
    } else {
      client.attempt(method, query, options, ended)
    }
  }

  private func failed(_ failure: RPCFailure, attempt: Int, hadToken: Bool) {
    // A reply above the caller's own limit is no failure of the cluster.
    let isBound = failure.status.code == .resourceExhausted && options.receiveBytes < Limits.Client.receiveBytes
    if !isBound { client.settings.onFailedAttempt(client.target, attempt, failure) }
    let next = attempt + 1
    if failure.isPastDeadline, !failure.isUnsent { client.replaceUnansweredToken() }
    if failure.isPastDeadline || next >= Limits.Client.attempts { return done(.failure(failure)) }
    if needsToken(failure, hadToken: hadToken) { return signIn(before: next) }
    // A learner, a witness, or a member without a working disk or the required leader did nothing, and another endpoint may serve. A single
    // endpoint would refuse again, unless it has another address.
    // As etcd 3.5: client/v3/retry_interceptor.go, isSafeRetry.
    let isRefused =
      failure.means(.notSupportedForLearner) || failure.means(.notSupportedForWitness)
      || failure.means(.diskFull) || failure.means(.diskHangs)
      // Without the server's mark, "no leader" may be the end of a proposal that has timed out.
      || options.requiresLeader && failure.means(.noLeader) && (policy == .repeatable || failure.isUnsent)
    let retries =
      isRefused ? client.router.endpointCount > 1 || failure.hasOtherAddress : policy.allows(failure)
    retries ? startLater(attempt: next) : done(.failure(failure))
  }

  private func needsToken(_ failure: RPCFailure, hadToken: Bool) -> Bool {
    if method == EtcdRPC.authenticate.method { return false }
    // Members take a certificate for a user, even one without a name. A call without a token then lacks rights, not a user.
    return client.wantsToken(failure)
      || !hadToken && client.settings.canSignIn && failure.means(.permissionDenied)
  }

  private func signIn(before attempt: Int) {
    client.signIn(deadline: options.deadline) { failure in
      guard let failure else { return startLater(attempt: attempt) }
      guard options.deadline == nil, client.awaitsNewPassword(after: failure) else {
        return done(.failure(failure))
      }
      client.after(Limits.Client.loginRetryInterval) { signIn(before: attempt) }
    }
  }

  /// Retries at once on the next endpoint, but waits after each quorum of attempts.
  private func startLater(attempt: Int) {
    let quorum = client.router.endpointCount / 2 + 1
    guard attempt % quorum == 0 else { return start(attempt: attempt) }
    client.after(client.retryWait()) { start(attempt: attempt) }
  }
}
