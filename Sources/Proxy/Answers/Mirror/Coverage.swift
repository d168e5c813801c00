import EtcdBase
import EtcdMVCC

/// The keys that a mirror holds.
package struct Coverage: Equatable, Sendable {
  /// Ascending. They neither overlap nor touch, so a range that is covered lies in one of them.
  package let ranges: [KeyRange]
  package let isEverything: Bool
  private let intervals: KeyIntervals

  /// - Parameter ranges: in any order, overlapping or not. None means all keys.
  package init(_ ranges: [KeyRange]) {
    // No key is empty, so the smallest one is a zero byte.
    let given: [KeyRange] = ranges.isEmpty ? [.everything] : ranges
    intervals = KeyIntervals(merging: given.map { KeyRange($0.key.isEmpty ? [0] : $0.key, $0.rangeEnd) })
    self.ranges = intervals.keyRanges
    isEverything = intervals.holdsEverything
  }

  /// All keys that begin with one of these.
  package init(prefixes: [Bytes]) { self.init(prefixes.map { KeyRange($0, RangeEnd.ofPrefix($0)) }) }

  @inline(__always)
  private var onlyInterval: (first: Bytes, end: Bytes)? {
    guard ranges.count == 1, case .before(let end) = ranges[0].end else { return nil }
    return (ranges[0].key, end)
  }

  /// True if every key of the requested range is mirrored. The arguments are those of a request.
  package func contains(_ key: Bytes, _ rangeEnd: Bytes) -> Bool {
    if isEverything { return true }
    // The usual read of a namespace needs no search.
    if rangeEnd.isEmpty, let (first, end) = onlyInterval {
      return compareBytes(first, key) <= 0 && compareBytes(key, end) < 0
    }
    return intervals.contains(key: key, rangeEnd: rangeEnd)
  }
}
