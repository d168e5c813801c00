import EtcdBase

/// A set of keys as merged ranges, so that one search shows whether a range lies inside.
///
/// Ranges are written as in requests: an empty end means a single key, an end of one zero byte means no end. As etcd
/// 3.4: pkg/adt/interval_tree.go as auth/range_perm_cache.go uses it.
package struct KeyIntervals: Equatable, Sendable {
  package struct Interval: Equatable, Sendable {
    var begin: Bytes
    /// The first key behind the range. Nil if there is no end.
    package var end: Bytes?

    /// Nil for ranges without a key. 3.4.25 and later refuse to grant them, but older ones may have stored them.
    package init?(key: Bytes, rangeEnd: Bytes) {
      begin = key
      switch rangeEnd {
      case []: end = key + [0]
      case [0]: end = nil
      default: end = rangeEnd
      }
      if key.isEmpty { return nil }
      if let end, compareBytes(key, end) >= 0 { return nil }
    }

    func ends(before other: Bytes?) -> Bool {
      guard let end else { return false }
      guard let other else { return true }
      return compareBytes(end, other) < 0
    }
  }

  /// Separate ranges, ordered by first key.
  let ranges: [Interval]

  package init(_ intervals: [Interval] = []) {
    var merged: [Interval] = []
    for interval in intervals.sorted(by: { compareBytes($0.begin, $1.begin) < 0 }) {
      guard let last = merged.last, !last.ends(before: interval.begin) else {
        merged.append(interval)
        continue
      }
      if last.ends(before: interval.end) { merged[merged.count - 1].end = interval.end }
    }
    ranges = merged
  }

  package init(merging ranges: [KeyRange]) {
    self.init(ranges.compactMap { Interval(key: $0.key, rangeEnd: $0.rangeEnd) })
  }

  package var keyRanges: [KeyRange] { ranges.map { KeyRange($0.begin, $0.end ?? RangeEnd.open) } }

  /// The length of the keys that bound the ranges.
  package var byteCount: Int { ranges.reduce(0) { $0 + $1.begin.count + ($1.end?.count ?? 0) } }

  /// True if every key lies inside.
  package var holdsEverything: Bool { ranges.first.map { $0.begin == [0] && $0.end == nil } ?? false }

  /// True if every key of the request's range lies inside. A range that ends before it begins has no keys, and its
  /// first key decides.
  package func contains(key: Bytes, rangeEnd: Bytes) -> Bool {
    if rangeEnd.isEmpty { return contains(key) }
    let end: Bytes? = rangeEnd == [0] ? nil : rangeEnd
    if let end, compareBytes(key, end) >= 0 { return contains(key) }
    guard let interval = last(from: key) else { return false }
    return !interval.ends(before: end)
  }

  package func contains(_ key: Bytes) -> Bool { interval(of: key) != nil }

  /// The range that holds the key.
  package func interval(of key: Bytes) -> Interval? {
    guard let interval = last(from: key) else { return nil }
    guard let end = interval.end else { return interval }
    return compareBytes(key, end) < 0 ? interval : nil
  }

  /// The last merged interval that begins at or before `key`.
  private func last(from key: Bytes) -> Interval? {
    let end: Int = ranges.lowerBound { compareBytes($0.begin, key) <= 0 }
    return end > 0 ? ranges[end - 1] : nil
  }
}
