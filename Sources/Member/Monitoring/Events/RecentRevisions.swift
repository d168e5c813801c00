import EtcdBase

/// When the newest revisions were written, to a fraction of a second. Unlike the `RevisionClock`, it is only in memory.
struct RecentRevisions {
  /// The first revision of each `Limits.Events.recentResolution` with writes, oldest first. Times are nanoseconds since 1970.
  private var marks: [(time: Int64, revision: Int64)] = []
  /// Every write since this time has been noted.
  private var since: Int64

  init(since: Int64) { self.since = since }

  mutating func note(_ revision: Int64, at time: Int64) {
    if let last = marks.last {
      // The clock was set back.
      if time < last.time { return self = RecentRevisions(since: last.time) }
      if time - last.time < Limits.Events.recentResolution.nanoseconds { return }
    }
    marks.append((time, revision))
    guard marks.count >= 2 * Limits.Events.recentMarks else { return }
    marks.removeFirst(Limits.Events.recentMarks)
    since = marks[0].time
  }

  /// The revision that was current at `time`, or at most one resolution earlier. Nil if that time is not covered.
  func revision(at time: Int64, current: Int64) -> Int64? {
    guard time >= since else { return nil }
    let limit: Int64 = time - Limits.Events.recentResolution.nanoseconds
    return marks.first { $0.time > limit }.map { $0.revision - 1 } ?? current
  }
}
