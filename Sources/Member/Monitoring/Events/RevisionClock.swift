import EtcdBase

/// When revisions were written, by this member's clock. The store knows no times.
package struct RevisionClock {
  /// The next revision as of the start of a span of seconds.
  struct Mark: Equatable {
    var second: Int64
    /// The last second with a write that was merged into this mark.
    var lastSecond: Int64
    var revision: Int64
    /// This member has not seen when the revisions before this one were written.
    var followsGap: Bool = false
  }

  /// In the order of their seconds, and of their revisions.
  private(set) var marks: [Mark] = []

  /// Notes that `revision` is the next one at `second`. Returns nil if this second has its mark.
  @discardableResult
  mutating func note(_ revision: Int64, at second: Int64, followsGap: Bool = false) -> Mark? {
    if marks.last?.lastSecond == second, !followsGap { return nil }
    let mark: Mark = Mark(second: second, lastSecond: second, revision: revision, followsGap: followsGap)
    add(mark)
    return mark
  }

  mutating func add(_ mark: Mark) {
    var mark: Mark = mark
    // The clock was set back, or the member lost its newest revisions.
    while let last: Mark = marks.last, last.lastSecond > mark.second || last.revision > mark.revision {
      if last.followsGap || last.revision < mark.revision { mark.followsGap = true }
      marks.removeLast()
    }
    marks.append(mark)
    if marks.count >= Limits.Events.revisionMarks * 3 / 2 { thin(now: mark.second) }
  }

  /// Merges older marks by the minute, and those before the last day by the hour.
  private mutating func thin(now: Int64) {
    var kept: [Mark] = []
    for mark in marks {
      let age: Int64 = now - mark.lastSecond
      let span: Int64 = age > Limits.Events.minuteSeconds ? 3_600 : age > Limits.Events.exactSeconds ? 60 : 1
      if kept.last.map({ $0.second / span }) == mark.lastSecond / span, span > 1 || !mark.followsGap {
        kept[kept.count - 1].lastSecond = mark.lastSecond
      } else {
        kept.append(mark)
      }
    }
    marks = kept.suffix(Limits.Events.revisionMarks)
  }

  /// The revision that was current when `second` began. If that is no longer known, the same of an earlier second.
  ///
  /// - Parameter current: the newest revision; nil while the member may be behind.
  /// - Returns: `highest` only within a gap, where it is the last revision that may have been written by then.
  package func revision(at second: Int64, current: Int64?) -> (revision: Int64, second: Int64, highest: Int64?)?
  {
    guard let first: Mark = marks.first, first.second <= second else { return nil }
    guard let place: Int = marks.firstIndex(where: { $0.lastSecond >= second }) else {
      return current.map { ($0, second, nil) }
    }
    let next: Mark = marks[place]
    guard next.followsGap, second <= next.second else {
      return (next.revision - 1, min(second, next.second), nil)
    }
    return marks[..<place].last.map { ($0.revision - 1, $0.second, next.revision - 1) }
  }

  /// The second in which a revision was written, or the start of its minute or hour.
  package func second(of revision: Int64) -> Int64? {
    guard let place: Int = marks.lastIndex(where: { $0.revision <= revision }) else { return nil }
    let mayLieInGap: Bool = place + 1 < marks.count && marks[place + 1].followsGap
    return mayLieInGap ? nil : marks[place].second
  }
}

extension RevisionClock.Mark: JournalLine {
  init?(line: ArraySlice<UInt8>) {
    let numbers: [Int64] = Self.numbers(in: line)
    guard numbers.count == 4, numbers[0] <= numbers[1] else { return nil }
    self.init(second: numbers[0], lastSecond: numbers[1], revision: numbers[2], followsGap: numbers[3] != 0)
  }

  var journalLine: Bytes { Self.line(of: [second, lastSecond, revision, followsGap ? 1 : 0]) }
}
