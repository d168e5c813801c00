/// Exponential backoff with jitter.
struct Backoff {
  private var pause: Duration = ClientLimits.backoff.lowerBound
  /// The hash of the secrets that were refused, and the pause while they stay the same.
  private var refusal: (secrets: Int, pause: Duration)?

  mutating func next() -> Duration {
    defer { pause = min(pause * 2, ClientLimits.backoff.upperBound) }
    return pause * Double.random(in: 0.5...1)
  }

  mutating func next(afterRefusalOf secrets: Int) -> Duration {
    let doubled: Duration? = refusal.flatMap { $0.secrets == secrets ? $0.pause * 2 : nil }
    let pause = min(doubled ?? ClientLimits.backoff.lowerBound, ClientLimits.refusalPause)
    refusal = (secrets, pause)
    return pause * Double.random(in: 0.8...1.2)
  }

  /// Waits before the next attempt. The long pause after a refusal ends as soon as the hash of the secrets changes.
  mutating func wait(after error: EtcdError, secrets: () async -> Int) async throws {
    try await delay(for: next())
    guard error.needsOperator else { return }
    let refused = await secrets()
    let end = ContinuousClock.now + next(afterRefusalOf: refused)
    repeat {
      try await delay(for: max(.zero, min(end - .now, ClientLimits.backoff.upperBound)))
      if .now >= end { return }
    } while await secrets() == refused
  }
}

extension EtcdError {
  var needsOperator: Bool { [.tls, .authenticationFailed, .permissionDenied].contains(code) }
}
