/// Exponential backoff: the delay doubles after each attempt, up to a limit.
package struct Backoff: Hashable, Sendable {
  private let first: TimeSpan
  private let limit: TimeSpan
  /// Since the last reset.
  package private(set) var attempts: Int = 0

  package init(from first: TimeSpan, upTo limit: TimeSpan) { (self.first, self.limit) = (first, limit) }

  package init(from first: TimeSpan, doublings: Int) {
    self.init(from: first, upTo: Self.doubled(first, times: doublings))
  }

  /// Counts an attempt, and returns the delay before the next one.
  package mutating func next() -> TimeSpan {
    defer { attempts += 1 }
    return delay(after: attempts)
  }

  package mutating func reset() { attempts = 0 }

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
