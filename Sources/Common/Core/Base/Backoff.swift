/// Exponential backoff: the delay doubles after each attempt, up to a limit.
package struct Backoff: Hashable, Sendable {
  private let first: TimeSpan
  private let limit: TimeSpan
  /// Since the last reset.
  package private(set) var attempts: Int = 0
  private var refusals: Int = 0
  /// The end of the pause that `failed` began; nil after `endPause` or `reset`.
  package private(set) var retryAt: Instant?

  /// For work that has an interval of its own, and pauses only after refusals.
  package init() { self.init(from: Limits.Retry.firstPause, upTo: .zero) }

  /// A fixed delay, which grows only after refusals.
  package init(every interval: TimeSpan) { self.init(from: interval, upTo: interval) }

  package init(from first: TimeSpan, upTo limit: TimeSpan) { (self.first, self.limit) = (first, limit) }

  package init(from first: TimeSpan, doublings: Int) {
    self.init(from: first, upTo: Self.doubled(first, times: doublings))
  }

  /// Counts an attempt, and returns the delay before the next one.
  package mutating func next() -> TimeSpan {
    defer { attempts += 1 }
    return delay(after: attempts)
  }

  /// Begins a pause, and returns its length.
  ///
  /// - Parameter isRefusal: only an operator can end the failure. The pause then grows to `Limits.Retry.refusalPause`, with jitter so that a
  ///   fleet does not retry in step. The time seeds the jitter, which keeps simulations repeatable.
  @discardableResult
  package mutating func failed(at now: Instant, isRefusal: Bool = false) -> TimeSpan {
    var pause = next()
    if isRefusal {
      var random = SeededRandom(seed: UInt64(truncatingIfNeeded: now.nanoseconds))
      let mean = min(Self.doubled(first, times: refusals), Limits.Retry.refusalPause)
      pause = TimeSpan(nanoseconds: mean.nanoseconds / 1_000 * Int64(800 + random.below(400)))
      refusals += 1
    }
    retryAt = now + pause
    return pause
  }

  package func isPausing(at now: Instant) -> Bool { retryAt.map { now < $0 } ?? false }

  /// Allows the next attempt. If that fails too, the delay continues to grow.
  package mutating func endPause() { retryAt = nil }

  package mutating func reset() { self = Backoff(from: first, upTo: limit) }

  /// For callers that count the earlier attempts themselves.
  package func delay(after earlierAttempts: Int) -> TimeSpan {
    min(Self.doubled(first, times: earlierAttempts), limit)
  }

  private static func doubled(_ span: TimeSpan, times: Int) -> TimeSpan {
    let (product, overflow) = span.nanoseconds.multipliedReportingOverflow(
      by: 1 << Int64(min(max(0, times), 62)))
    return TimeSpan(nanoseconds: overflow ? .max : product)
  }
}
