import Base
import StateMachine

/// The keys that a mirror holds.
package struct Coverage: Equatable, Sendable {
  /// Ascending. They neither overlap nor touch, so a range that is covered lies in one of them.
  package let ranges: [KeyRange]
  package let isEverything: Bool

  /// - Parameter ranges: in any order, overlapping or not. None means all keys.
  package init(_ ranges: [KeyRange]) {
    var merged: [KeyRange] = []
    for range in ranges.map(Self.normal).sorted(by: { compareBytes($0.key, $1.key) < 0 }) {
      if let last = merged.last, last.reaches(range.key) {
        if last.ends(before: range.end) { merged[merged.count - 1].end = range.end }
      } else {
        merged.append(range)
      }
    }
    self.ranges = merged.isEmpty ? [KeyRange([0], [0])] : merged
    isEverything = self.ranges[0].key == [0] && self.ranges[0].end == .open
  }

  /// All keys that begin with one of these.
  package init(prefixes: [Bytes]) { self.init(prefixes.map { KeyRange($0, RangeEnd.ofPrefix($0)) }) }

  /// No key is empty, so the smallest one is a zero byte.
  private static func normal(_ range: KeyRange) -> KeyRange {
    var normal = range
    if range.key.isEmpty { normal.key = [0] }
    if range.isSingle { normal.end = .before(range.key + [0]) }
    return normal
  }

  /// True if every key of the requested range is mirrored. The arguments are those of a request.
  package func contains(_ key: Bytes, _ rangeEnd: Bytes) -> Bool {
    if isEverything { return true }
    guard let range = ranges.first(where: { key.withUnsafeBytes($0.holds) }) else { return false }
    switch range.end {
    case .open, .single: return true
    case .before(let end): return rangeEnd != [0] && compareBytes(rangeEnd, end) <= 0
    }
  }
}

extension KeyRange {
  fileprivate func reaches(_ key: Bytes) -> Bool {
    guard case .before(let end) = end else { return true }
    return compareBytes(key, end) <= 0
  }

  fileprivate func ends(before other: End) -> Bool {
    guard case .before(let end) = end else { return false }
    guard case .before(let otherEnd) = other else { return true }
    return compareBytes(end, otherEnd) < 0
  }
}
