import EtcdBase

/// Counts times in steps of a fifth, from a microsecond to a minute, so that percentiles of any period can be told. Counting takes a
/// few nanoseconds.
package struct TimeCounts {
  /// Each doubling of the time has this many steps, as a power of two.
  private static let stepBits = 2
  private static let doublings = 26
  private var counts = [UInt64](repeating: 0, count: doublings << stepBits)

  package init() {}

  package mutating func add(_ span: TimeSpan) { counts[Self.place(of: span)] &+= 1 }

  private static func place(of span: TimeSpan) -> Int {
    let microseconds = UInt64(max(1, span.nanoseconds / 1_000))
    let doubling = UInt64.bitWidth - 1 - microseconds.leadingZeroBitCount
    guard doubling < doublings else { return doublings << stepBits - 1 }
    let rest =
      Int(truncatingIfNeeded: (microseconds << UInt64(stepBits)) >> UInt64(doubling)) & (1 << stepBits - 1)
    return doubling << stepBits | rest
  }

  /// Times counted since `earlier`, a former copy.
  package func count(since earlier: TimeCounts) -> UInt64 {
    zip(counts, earlier.counts).reduce(0) { $0 &+ ($1.0 &- $1.1) }
  }

  /// The time that this part of those counted since `earlier` did not exceed; zero if there were none. The error is below a fifth.
  package func percentile(_ part: Double, since earlier: TimeCounts) -> TimeSpan {
    let total = count(since: earlier)
    guard total > 0 else { return .zero }
    let wanted = max(1, UInt64((Double(total) * part).rounded(.up)))
    var seen: UInt64 = 0
    for place in counts.indices {
      seen &+= counts[place] &- earlier.counts[place]
      if seen >= wanted { return Self.middle(of: place) }
    }
    return Self.middle(of: counts.count - 1)
  }

  private static func middle(of place: Int) -> TimeSpan {
    let steps = Double(1 << stepBits)
    let start = Double(1 << (place >> stepBits)) * (steps + Double(place & (1 << stepBits - 1))) / steps
    return .microseconds(Int64(start + Double(1 << (place >> stepBits)) / steps / 2))
  }
}
