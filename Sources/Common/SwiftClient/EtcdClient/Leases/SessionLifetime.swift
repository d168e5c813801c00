import Synchronization

/// The time during which a session's lease certainly exists, and the work that must end with it.
///
/// The server counts a TTL from when it receives a request, and the session counts a share of it from before the request was sent. So the
/// session always ends first. All dependent work is cancelled at that moment, whichever task has started it.
final class SessionLifetime: Sendable {
  private struct State {
    var expiry: ContinuousClock.Instant
    var ending: EtcdError?
    var lastError: String?
    var dependents: [ObjectIdentifier: CancellationScope] = [:]
  }

  /// Opens when the session has ended and all dependent work has stopped.
  let idle: Latch = Latch()
  private let lease: Etcd.LeaseID
  private let state: Mutex<State>

  init(_ lease: Etcd.LeaseID, ttl: Duration, requestedAt start: ContinuousClock.Instant) {
    self.lease = lease
    state = Mutex(State(expiry: Self.expiry(of: ttl, from: start)))
  }

  var expiry: ContinuousClock.Instant { state.withLock { $0.expiry } }
  var isAlive: Bool { state.withLock { ending(of: $0) == nil } }

  /// With a typed `throws`, Swift 6.3 crashes while it optimizes the callers.
  func checkAlive() throws { if let ending = state.withLock({ ending(of: $0) }) { throw ending } }

  /// Runs `body`, and cancels it if the session ends first. It then throws the reason, whatever `body` returns.
  func run<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
    let scope = CancellationScope()
    try state.withLock { state in
      if let ending = ending(of: state) { throw ending }
      state.dependents[ObjectIdentifier(scope)] = scope
    }
    defer { change { $0.dependents[ObjectIdentifier(scope)] = nil } }
    return try await scope.run { [self] in
      let value = try await body()
      try checkAlive()
      return value
    }
  }

  func extend(by ttl: Duration, requestedAt start: ContinuousClock.Instant) {
    state.withLock { state in
      // A session that has been seen to be dead must not come back.
      guard .now < state.expiry else { return }
      (state.expiry, state.lastError) = (max(state.expiry, Self.expiry(of: ttl, from: start)), nil)
    }
  }

  /// Keeps the first error since the last renewal, which explains an expiry best.
  func noteRenewalFailure(_ error: EtcdError) {
    state.withLock { $0.lastError = $0.lastError ?? error.message }
  }

  /// Cancels the dependent work. The first reason counts.
  func end(because reason: EtcdError? = nil) {
    change { $0.ending = ending(of: $0) ?? reason ?? expired("has ended") }
    guard case (let ending?, let dependents) = state.withLock({ ($0.ending, $0.dependents) }) else { return }
    for scope in dependents.values { scope.cancel(because: ending) }
  }

  /// This is separate from the renewals, so that a slow call cannot delay the end.
  func endAtExpiry() async throws {
    while isAlive { try await delay(until: min(expiry, .after(ClientLimits.expiryCheckInterval))) }
    end()
  }

  private func change(_ modify: (inout State) -> Void) {
    let isIdle = state.withLock { state in
      modify(&state)
      return state.ending != nil && state.dependents.isEmpty
    }
    if isIdle { idle.open() }
  }

  private func ending(of state: State) -> EtcdError? {
    state.ending
      ?? (.now < state.expiry
        ? nil : expired("was not renewed in time" + (state.lastError.map { ": " + $0 } ?? "")))
  }

  private func expired(_ reason: String) -> EtcdError {
    EtcdError(.sessionExpired, "the session of lease \(lease) \(reason)")
  }

  private static func expiry(of ttl: Duration, from start: ContinuousClock.Instant) -> ContinuousClock.Instant {
    start + min(ttl, ClientLimits.longestWait) * ClientLimits.usableShareOfTTL
  }
}
