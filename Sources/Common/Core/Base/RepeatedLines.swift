/// Paces the lines of one log statement. Each cause gets a short burst, and then reminders at the intervals of `NoticePace`.
package struct RepeatedLines: Sendable {
  private struct Series {
    var lastAt: Instant
    var pace: NoticePace = NoticePace()
    var written: Int = 0
    var skipped: Int = 0
  }

  /// By the hash of the cause, which a client may make long. Nil stands for all causes beyond the limit.
  private var series: [Int?: Series] = [:]

  package init() {}

  /// Nil if the line is to be skipped. Otherwise the number of lines that were skipped before it.
  package mutating func admit(_ cause: String, at now: Instant) -> Int? {
    for (key, old) in series where now - old.lastAt >= Limits.RepeatedLines.quietTime { series[key] = nil }
    let hash = cause.hashValue
    let key: Int? = series[hash] != nil || series.count < Limits.RepeatedLines.causes ? hash : nil
    var current = series[key] ?? Series(lastAt: now)
    defer { series[key] = current }
    current.lastAt = now
    guard current.pace.isDue(true, now: now) || current.written < Limits.RepeatedLines.burst else {
      current.skipped += 1
      return nil
    }
    current.written += 1
    return exchange(&current.skipped, with: 0)
  }
}
