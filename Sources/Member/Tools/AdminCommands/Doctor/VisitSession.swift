import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdWire

/// The authentication of a `ClusterVisit`. It keeps one token for all members, and does without one while nobody can sign in.
final class VisitSession {
  private let invocation: Invocation
  private let signer: Client
  private var backoff: Backoff = Backoff()
  /// The last sign-in has failed, or a member has refused the token since.
  private var needsToken: Bool = false
  /// Why the last sign-in has failed.
  private(set) var failure: RPCFailure?

  init(_ invocation: Invocation) throws(Failure) {
    self.invocation = invocation
    signer = try invocation.unsignedClient(for: invocation.endpoints())
    // A member that has just been cut off keeps the first attempt for ever.
    signIn(until: min(invocation.deadline, invocation.loop.clock + Limits.Diagnosis.replyTimeout))
    if failure?.isPastDeadline == true { signIn(until: invocation.deadline) }
  }

  /// Empty without a user, or if none can sign in now: without a quorum nobody can.
  var token: String { signer.token }

  func tokenWasRefused() { needsToken = true }

  /// Signs in if that is needed and due. Returns true if there is a new token.
  func renew() -> Bool {
    guard needsToken, !signer.settings.user.isEmpty, !backoff.isPausing(at: invocation.loop.clock) else {
      return false
    }
    signIn(until: invocation.loop.clock + Limits.Etcdctl.doctorTime)
    return !needsToken
  }

  /// A witness, or a member that is cut off or hangs, issues no tokens. Returns true if one of these other members has issued one.
  func signIn(at urls: [String]) throws(Failure) -> Bool {
    let others = urls.filter { maySendPassword(to: $0) && !signer.settings.endpoints.contains($0) }
    guard needsToken, token.isEmpty, !signer.settings.user.isEmpty, failure?.means(.authFailed) != true,
      !others.isEmpty
    else { return false }
    let client = try invocation.unsignedClient(for: others)
    guard attempt(client, until: invocation.loop.clock + Limits.Etcdctl.doctorTime) == nil else { return false }
    (signer.token, failure, needsToken) = (client.token, nil, false)
    return true
  }

  /// The Authorization header with the password. Nil if the endpoint would carry it without the TLS that was asked for.
  func passwordField(for endpoint: String) -> String? {
    !signer.settings.password.isEmpty && maySendPassword(to: endpoint)
      ? signer.settings.basicAuthorization : nil
  }

  private func signIn(until deadline: Instant) {
    failure = attempt(signer, until: deadline)
    needsToken = failure != nil
    guard let failure else { return backoff.reset() }
    backoff.failed(at: invocation.loop.clock, isRefusal: failure.status.needsOperator)
  }

  private func attempt(_ client: Client, until deadline: Instant) -> RPCFailure? {
    // A member that is cut off then refuses at once, and the next one is asked.
    invocation.loop.wait { client.signIn(deadline: deadline, requiresLeader: true, $0) }
  }

  private func maySendPassword(to endpoint: String) -> Bool {
    if signer.settings.encryptsAll { return true }
    return signer.settings.endpoints.contains(endpoint) || endpoint.hasPrefix("https:")
      || signer.settings.tls == nil && !signer.settings.endpoints.contains(where: { $0.hasPrefix("https:") })
  }
}

extension ClientSettings {
  /// The value of an Authorization header. Unlike a token, it works at a member without a leader.
  var basicAuthorization: String { "Basic " + Base64.encode((user + ":" + password).bytes) }
}
