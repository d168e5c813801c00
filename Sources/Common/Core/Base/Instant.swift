/// A length of time in nanoseconds.
///
/// Arithmetic saturates at about 292 years instead of overflowing, because flags, files, clients and peers may contain any value.
package struct TimeSpan: Hashable, Comparable, Sendable {
  package var nanoseconds: Int64
  package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }
  package static func microseconds(_ n: Int64) -> TimeSpan { .init(nanoseconds: product(n, 1_000)) }
  package static func milliseconds(_ n: Int64) -> TimeSpan { .init(nanoseconds: product(n, 1_000_000)) }
  package static func seconds(_ n: Int64) -> TimeSpan { .init(nanoseconds: product(n, 1_000_000_000)) }
  package static let zero = TimeSpan(nanoseconds: 0)
  package var seconds: Double { Double(nanoseconds) / 1e9 }
  package var milliseconds: Double { Double(nanoseconds) / 1e6 }
  package static func < (a: TimeSpan, b: TimeSpan) -> Bool { a.nanoseconds < b.nanoseconds }
  package static func + (a: TimeSpan, b: TimeSpan) -> TimeSpan {
    .init(nanoseconds: sum(a.nanoseconds, b.nanoseconds))
  }
  package static func - (a: TimeSpan, b: TimeSpan) -> TimeSpan {
    .init(nanoseconds: difference(a.nanoseconds, b.nanoseconds))
  }
  package static func * (a: TimeSpan, n: Int64) -> TimeSpan { .init(nanoseconds: product(a.nanoseconds, n)) }
}

private func sum(_ a: Int64, _ b: Int64) -> Int64 {
  let (sum, isBeyond) = a.addingReportingOverflow(b)
  return isBeyond ? (b < 0 ? .min : .max) : sum
}

private func difference(_ a: Int64, _ b: Int64) -> Int64 {
  let (difference, isBeyond) = a.subtractingReportingOverflow(b)
  return isBeyond ? (b < 0 ? .max : .min) : difference
}

private func product(_ a: Int64, _ b: Int64) -> Int64 {
  let (product, isBeyond) = a.multipliedReportingOverflow(by: b)
  return isBeyond ? ((a < 0) == (b < 0) ? .max : .min) : product
}

/// A reading of the monotonic clock, in nanoseconds from an arbitrary start. Arithmetic saturates.
package struct Instant: Hashable, Comparable, Sendable {
  package var nanoseconds: Int64
  package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }
  package static func < (a: Instant, b: Instant) -> Bool { a.nanoseconds < b.nanoseconds }
  package static func - (a: Instant, b: Instant) -> TimeSpan {
    .init(nanoseconds: difference(a.nanoseconds, b.nanoseconds))
  }
  package static func + (a: Instant, b: TimeSpan) -> Instant {
    .init(nanoseconds: sum(a.nanoseconds, b.nanoseconds))
  }
  package static func - (a: Instant, b: TimeSpan) -> Instant {
    .init(nanoseconds: difference(a.nanoseconds, b.nanoseconds))
  }
}
