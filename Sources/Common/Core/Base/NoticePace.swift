/// Paces the log lines about a condition that lasts: one at once, further ones at growing distances, and at least one an hour.
package struct NoticePace: Sendable {
  /// When the condition began; nil while it does not hold.
  private var began: Instant?
  /// The line is due once the condition has lasted this long.
  private var nextMinutes: Int64 = 0

  package init() {}

  /// Whether to log the condition now. Call it with false when it has ended.
  package mutating func isDue(_ holds: Bool, now: Instant) -> Bool {
    guard holds else {
      self = NoticePace()
      return false
    }
    let began = began ?? now
    self.began = began
    return isDue(after: now - began)
  }

  /// The same for a condition whose age the caller knows.
  package mutating func isDue(after lasted: TimeSpan) -> Bool {
    let minutes = lasted.nanoseconds / 60_000_000_000
    guard minutes >= nextMinutes else { return false }
    nextMinutes = [1, 2, 5, 10, 20, 30, 60].first { $0 > minutes } ?? (minutes / 60 + 1) * 60
    return true
  }
}
