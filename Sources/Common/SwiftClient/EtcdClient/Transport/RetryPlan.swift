/// Decides, for one call, when another attempt begins, and which error ends the call.
struct RetryPlan {
  /// What a call can fail over to, as far as the client can see. A load balancer counts as one address.
  struct Choices {
    var endpoints: Int
    var addresses: Int
  }

  let start: ContinuousClock.Instant = .now
  let deadline: ContinuousClock.Instant
  /// A write that is sent just before the deadline would turn an error that is safe to retry into `outcomeUnknown`.
  let lastSendTime: ContinuousClock.Instant
  /// How long an attempt may take before another one begins.
  private(set) var patience: Duration
  private let isWrite: Bool
  private var backoff: Backoff = Backoff()
  private var attempts: Int = 0
  private var slowAttempts: Int = 0
  private var hasSentSlowAttempt: Bool = false
  private var tokenRenewals: Int = 0
  /// The latest failure at each address, in the order in which the addresses failed.
  private var failures: [(location: Location, failure: Failure)] = []

  /// - Parameter isUrgent: a timeout would end a session, so the call fails over sooner.
  init(isWrite: Bool, isUrgent: Bool = false, timeout: Duration) {
    let timeout = min(max(timeout, .zero), ClientLimits.longestWait)
    self.isWrite = isWrite
    deadline = start + timeout
    lastSendTime = deadline - (isWrite ? ClientLimits.writeTime(of: timeout) : .zero)
    patience = min(ClientLimits.patience, timeout / (isUrgent ? 8 : 3))
  }

  var hasRenewedToken: Bool { tokenRenewals > 0 }
  /// Whether half of the time would still be left for a failover after another wait.
  var canWaitLonger: Bool { .now + patience < start + (deadline - start) / 2 }

  /// The time after which an attempt counts as slow. At first, it is short enough to try every address before the deadline.
  func hedgeDelay(among choices: Choices) -> Duration {
    guard choices.addresses > 1 else { return max(patience, ClientLimits.shortestPatience) }
    guard (1..<choices.addresses).contains(slowAttempts), !hasSentSlowAttempt else { return patience }
    return min(patience, max((deadline - start - patience) / choices.addresses, ClientLimits.shortestPatience))
  }

  /// The request itself may be expensive, so the time doubles with each copy that is sent. Connecting is cheap, so it otherwise doubles only
  /// after all addresses have been tried.
  mutating func noteSlowAttempt(wasSent: Bool, among choices: Choices) {
    (slowAttempts, hasSentSlowAttempt) = (slowAttempts + 1, hasSentSlowAttempt || wasSent)
    if wasSent || slowAttempts % max(choices.addresses, ClientLimits.assumedBackends) == 0 {
      patience = min(patience * 2, ClientLimits.longestWait)
    }
  }

  /// Throws the error of the call if this failure allows no further attempt.
  mutating func record(_ failure: Failure, at location: Location, hasCredentials: Bool) throws(EtcdError) {
    if failure.kind == .final { throw EtcdError(failure.code, failure.reason) }
    if failure.kind == .interrupted, isWrite { throw .outcomeUnknown("\(location): \(failure.reason)") }
    if failure.kind == .needsToken {
      guard hasCredentials else {
        throw EtcdError(failure.code, "the cluster requires a user and a password: \(failure.reason)")
      }
      // A token can be outdated on arrival while roles are changed, but not again and again.
      guard tokenRenewals < 5 else { throw EtcdError(failure.code, failure.reason) }
      tokenRenewals += 1
    }
    attempts += 1
    guard let place = failures.firstIndex(where: { $0.location == location }) else {
      return failures.append((location, failure))
    }
    // The last attempt is often cut short by the deadline, which says less than the reason before it.
    if .now < lastSendTime { failures[place].failure = failure }
  }

  /// Nil if another attempt would be pointless.
  mutating func retryTime(after failure: Failure, among choices: Choices) -> ContinuousClock.Instant? {
    let distrusted = Set(failures.filter { $0.failure.code == .tls }.map(\.location.endpoint))
    if distrusted.count >= choices.endpoints, attempts >= max(choices.addresses, ClientLimits.assumedBackends) {
      return nil
    }
    // Each address is tried once without a pause.
    let pauses = attempts % choices.addresses == 0 && !(failure.kind == .needsToken && tokenRenewals == 1)
    let time = ContinuousClock.now + (pauses ? backoff.next() : .zero)
    // A proxy waits for a member before it refuses a write. The next refusal must arrive before the deadline too.
    let isLikelyRefused = isWrite && failure.kind == .refused && attempts >= choices.addresses
    return time + (isLikelyRefused ? failure.responseTime : .zero) < lastSendTime ? time : nil
  }

  var summary: EtcdError {
    let unsent = failures.map(\.failure).filter { $0.kind == .unsent }
    let code: EtcdError.Code =
      unsent.count < failures.count ? .unavailable : unsent.contains { $0.code == .tls } ? .tls : .unreachable
    return EtcdError(code, failures.map { "\($0.location): \($0.failure.reason)" }.joined(separator: "; "))
  }
}

extension EtcdError {
  static func outcomeUnknown(_ reason: String) -> EtcdError {
    EtcdError(.outcomeUnknown, "the write may or may not be applied: " + reason)
  }
}
