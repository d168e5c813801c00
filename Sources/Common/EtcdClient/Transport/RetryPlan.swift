/// Decides, for one call, how long each attempt may take and whether another one follows.
struct RetryPlan {
  struct Limits: Sendable {
    /// The attempt is abandoned if its request has not been sent by then.
    var connected: ContinuousClock.Instant
    var answered: ContinuousClock.Instant
  }

  let deadline: ContinuousClock.Instant
  private let isWrite: Bool
  private var patience: Duration
  private var backoff: Backoff = Backoff()
  private var attempts: Int = 0
  private var lastCutoff: ContinuousClock.Instant
  private var tokenRenewals: Int = 0
  private var silentAttempts: Int = 0
  /// The latest failure of each endpoint, in the order in which the endpoints were tried.
  private var failures: [(endpoint: Endpoint, failure: Failure)] = []

  init(isWrite: Bool, start: ContinuousClock.Instant, timeout: Duration) {
    let timeout = min(max(timeout, .zero), ClientLimits.longestWait)
    self.isWrite = isWrite
    deadline = start + timeout
    lastCutoff = deadline
    patience = min(ClientLimits.patience, timeout / 3)
  }

  var hasRenewedToken: Bool { tokenRenewals > 0 }

  /// Only a minority of the endpoints can be unresponsive while the cluster works. After that many, the request itself is probably slow, and
  /// gets all the remaining time.
  mutating func limits(endpointCount: Int) -> Limits {
    let soon = endpointCount > 1 ? min(.now + patience, deadline) : deadline
    lastCutoff = soon
    return Limits(connected: soon, answered: !isWrite && silentAttempts < endpointCount / 2 ? soon : deadline)
  }

  /// Returns the time to wait before the next attempt, or throws the error of the call.
  mutating func pause(
    after failure: Failure, at endpoint: Endpoint, endpointCount: Int, hasCredentials: Bool,
    isEstablished: Bool, isClosed: Bool
  ) throws(EtcdError) -> Duration {
    if failure.kind == .final { throw EtcdError(failure.code, failure.reason) }
    if failure.kind == .interrupted, isWrite {
      throw EtcdError(.outcomeUnknown, "the write may or may not be applied: \(endpoint): \(failure.reason)")
    }
    if isClosed { throw .closed }
    if failure.kind == .needsToken {
      guard hasCredentials else {
        throw EtcdError(failure.code, "the cluster requires a user and a password: \(failure.reason)")
      }
      // A token can be outdated on arrival while roles are changed, but not again and again.
      guard tokenRenewals < 5 else { throw EtcdError(failure.code, failure.reason) }
      tokenRenewals += 1
    }
    record(failure, at: endpoint)
    let areAllCertificatesWrong = failures.count { $0.failure.code == .tls } >= endpointCount
    // Each endpoint is tried once without a pause.
    let pause =
      attempts % endpointCount == 0 && !(failure.kind == .needsToken && tokenRenewals == 1)
      ? backoff.next() : .zero
    guard !isEstablished, !areAllCertificatesWrong, .now + pause < deadline else { throw summary }
    return pause
  }

  private mutating func record(_ failure: Failure, at endpoint: Endpoint) {
    attempts += 1
    // The network or this process may just be slow, so the next endpoint gets more time.
    if .now >= lastCutoff { patience = min(patience * 2, ClientLimits.longestWait) }
    if failure.kind == .interrupted, !failure.hasReply { silentAttempts += 1 }
    guard let place = failures.firstIndex(where: { $0.endpoint == endpoint }) else {
      return failures.append((endpoint, failure))
    }
    // The last attempt is often cut short by the deadline, which says less than the reason before it.
    if .now < deadline { failures[place].failure = failure }
  }

  private var summary: EtcdError {
    let unsent = failures.map(\.failure).filter { $0.kind == .unsent }
    let code: EtcdError.Code =
      unsent.count < failures.count ? .unavailable : unsent.contains { $0.code == .tls } ? .tls : .unreachable
    return EtcdError(code, failures.map { "\($0.endpoint): \($0.failure.reason)" }.joined(separator: "; "))
  }
}
