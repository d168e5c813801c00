import EtcdBase
import EtcdMVCC
import EtcdWire

/// The keys that a user may read, or write: the union of those of its roles.
///
/// A large role stays a part of its own, whose memory all its users share. Roles with fewer ranges than the user has roles are merged into
/// one part. So a check searches few parts even for a user with thousands of roles.
package struct PermittedKeys: Equatable, Sendable {
  let parts: [KeyIntervals]

  init(roles: [KeyIntervals]) {
    let small: [KeyIntervals.Interval] = roles.filter { $0.ranges.count < roles.count }.flatMap(\.ranges)
    parts = roles.filter { $0.ranges.count >= roles.count } + (small.isEmpty ? [] : [KeyIntervals(small)])
  }

  /// True only if every key lies inside.
  var hasPartWithEverything: Bool { parts.contains(where: \.holdsEverything) }

  /// As `KeyIntervals.contains`. A range may span the permissions of several roles.
  package func contains(key: Bytes, rangeEnd: Bytes) -> Bool {
    var next: Bytes = key
    while let interval = interval(of: next) {
      guard !rangeEnd.isEmpty, let end = interval.end else { return true }
      if rangeEnd != RangeEnd.open, compareBytes(rangeEnd, end) <= 0 { return true }
      next = end
    }
    return false
  }

  /// True if some key with this prefix lies inside.
  package func containsKey(withPrefix prefix: Bytes) -> Bool {
    interval(of: prefix) != nil || parts.contains { $0.keyRanges.contains { $0.key.starts(with: prefix) } }
  }

  /// Of the ranges that hold the key, the one that ends last. Another one may continue it.
  func interval(of key: Bytes) -> KeyIntervals.Interval? {
    var longest: KeyIntervals.Interval?
    for part in parts {
      guard let found = part.interval(of: key) else { continue }
      if longest?.ends(before: found.end) ?? true { longest = found }
    }
    return longest
  }
}
