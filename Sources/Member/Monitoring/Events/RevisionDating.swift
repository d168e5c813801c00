import EtcdBase
import EtcdTimes

/// Dates the revisions that a running member applies, as far as it has proof of being current. Times are nanoseconds since 1970.
package struct RevisionDating {
  /// The revision that was current at `time`, which may be earlier than the time that was asked for.
  package struct Moment: Equatable {
    package var revision: Int64
    package var time: Int64
    /// Set if the member was not current at the requested time: the revision may have been as high as this.
    package var highestRevision: Int64?

    package init(revision: Int64, time: Int64, highestRevision: Int64? = nil) {
      (self.revision, self.time, self.highestRevision) = (revision, time, highestRevision)
    }

    /// The median of the members that were current, so that one wrong clock does not count. Of two, the higher revision wins, because
    /// a follower applies entries a little later. If no member was current, the narrowest bounds that their answers give together.
    package static func combining(_ answers: [Moment]) -> Moment? {
      let sorted: [Moment] = answers.sorted { ($0.revision, $0.time) < ($1.revision, $1.time) }
      let certain: [Moment] = sorted.filter { $0.highestRevision == nil }
      if !certain.isEmpty { return certain[certain.count / 2] }
      guard var best: Moment = sorted.last else { return nil }
      best.highestRevision = sorted.compactMap(\.highestRevision).min().flatMap {
        $0 > best.revision ? $0 : nil
      }
      return best
    }
  }

  private(set) var clock: RevisionClock = RevisionClock()
  /// The marks of `clock` that the journal does not have yet.
  var unsaved: [RevisionClock.Mark] = []
  /// The last minutes, to a fraction of a second. Revisions serve as indexes.
  private var recent: CommitTimes = CommitTimes()
  private(set) var applied: Int64
  /// The newest revision that `clock` accounts for.
  private var dated: Int64
  private var proof: Int64?

  /// - Parameter isComplete: the last run has saved all its marks. After a crash, the store may have revisions that they do not show.
  init(_ marks: [RevisionClock.Mark], revision: Int64, isComplete: Bool) {
    for mark in marks { clock.add(mark) }
    applied = revision
    dated = isComplete ? revision : clock.marks.last.map { $0.revision - 1 } ?? revision
  }

  func isCurrent(at time: Int64) -> Bool { CommitTimes.isPrecise(earliest: proof, latest: time) }

  mutating func noteApplied(_ revision: Int64, at now: Int64) {
    if dated == applied, isCurrent(at: now) {
      mark(at: now)
      dated = revision
    } else {
      beginGap()
    }
    applied = revision
    noteRecent(at: now)
  }

  /// The applied revisions include all that were acknowledged before `time`.
  mutating func noteCurrent(asOf time: Int64, now: Int64) {
    proof = time
    noteRecent(at: now)
    recent.noteCurrent(point(at: time))
    guard isCurrent(at: now) else { return }
    finishGap(at: now)
    // Once the writes pause, a mark shows the next run that none is missing.
    if clock.marks.last.map({ $0.revision <= dated && $0.lastSecond < Self.second(time) - 1 }) ?? true {
      close(at: Self.second(time))
    }
  }

  mutating func stop(at now: Int64) {
    beginGap()
    finishGap(at: now)
  }

  /// Records the last revision with a time, which is the lower bound for a gap after it.
  private mutating func beginGap() {
    guard dated == applied, let proof else { return }
    close(at: max(Self.second(proof), clock.marks.last?.lastSecond ?? 0))
  }

  /// Records that the revisions without a time were written by now.
  private mutating func finishGap(at now: Int64) {
    guard exchange(&dated, with: applied) != applied else { return }
    mark(at: now, followsGap: true)
  }

  private mutating func mark(at now: Int64, followsGap: Bool = false) {
    if let mark = clock.note(dated + 1, at: Self.second(now), followsGap: followsGap) { unsaved.append(mark) }
  }

  /// Records that the next revision was not written before this second.
  private mutating func close(at second: Int64) {
    let mark = RevisionClock.Mark(second: second, lastSecond: second, revision: dated + 1)
    clock.add(mark)
    unsaved.append(mark)
  }

  private mutating func noteRecent(at now: Int64) {
    // The clock was set back.
    if now < recent.end { recent = CommitTimes() }
    recent.noteCommitted(point(at: now), resolution: Limits.Events.recentResolution)
    recent.trim(to: Limits.Events.recentMarks)
  }

  private func point(at time: Int64) -> CommitTimes.Point {
    CommitTimes.Point(index: UInt64(clamping: applied), revision: applied, time: time)
  }

  private static func second(_ time: Int64) -> Int64 { time / 1_000_000_000 }

  /// Nil if the time precedes the records, or if the member has not been current since.
  package func revision(at time: Int64) -> Moment? {
    if let found: CommitTimes.Estimate = recent.estimate(at: time) {
      if found.isCertain { return Moment(revision: found.lowest.revision, time: time) }
      return found.highest.map {
        Moment(revision: found.lowest.revision, time: found.knownUntil, highestRevision: $0.revision)
      }
    }
    let isComplete: Bool = dated == applied && time <= proof ?? .min
    return clock.revision(at: Self.second(time), current: isComplete ? applied : nil).map {
      Moment(revision: $0.revision, time: TimeSpan.seconds($0.second).nanoseconds, highestRevision: $0.highest)
    }
  }

  package func second(of revision: Int64) -> Int64? {
    revision <= min(dated, applied) ? clock.second(of: revision) : nil
  }
}
