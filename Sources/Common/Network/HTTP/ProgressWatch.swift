import EtcdBase

/// Notices that a counter stands still. Its owner asks at regular intervals, so counting costs nothing more.
package struct ProgressWatch {
  private var seen: UInt64 = 0
  /// When `seen` was first seen; nil while no progress is expected.
  private var since: Instant?

  package init() {}

  /// True if `count` has not changed for `time`, although progress was expected all along.
  package mutating func isStalled(_ count: UInt64, isExpected: Bool = true, for time: TimeSpan, at now: Instant)
    -> Bool
  {
    if isExpected, count == seen, let since { return now - since >= time }
    seen = count
    since = isExpected ? now : nil
    return false
  }
}
