import EtcdBase
import EtcdTimes

extension BackupTimeline {
  /// A period whose state is only known to lie between two revisions.
  package struct UncertainPeriod: Equatable {
    package var times: ClosedRange<BackupTime>
    package var lowestRevision: Int64
    package var highestRevision: Int64
  }

  /// A folder, and the others whose indexes refer to the same log. Indexes begin anew after a restore, so without an identity only
  /// members that ran at the same time count.
  func relatives(of folder: String, _ logs: LogComparison) -> [BackupChain] {
    guard let own: BackupChain = chains.first(where: { $0.path == folder }), let period = own.period else {
      return []
    }
    return logs.withoutForks(chains, of: folder).filter { other in
      guard let theirs = other.period, label != nil || other.cluster == own.cluster else { return false }
      let isSuccessor: Bool =
        label != nil && period.upperBound < theirs.lowerBound && own.highestRevision <= other.highestRevision
      return period.overlaps(theirs) || isSuccessor || logs.isShared(folder, other.path, through: 1)
    }
  }

  /// The periods of a folder for which no member has exact times. Reads only the files around periods that no file's name covers.
  package func uncertainPeriods(
    of chain: BackupChain, _ logs: LogComparison, _ reader: BackupReader, scratch: String
  ) throws -> [UncertainPeriod] {
    let candidates: [Range<Int64>] = uncoveredPeriods(of: chain)
    let members: [BackupChain] = candidates.isEmpty ? [] : relatives(of: chain.path, logs)
    return try candidates.flatMap { candidate in
      let records: [CommitTimes] = try members.map {
        try RecordedTimes($0, during: ClosedRange(candidate), reader, scratch: scratch).times
      }
      let times = CommitTimes(merging: records)
      return times.uncertainPeriods.filter(candidate.overlaps).map { whole in
        let period: Range<Int64> = whole.clamped(to: candidate)
        return UncertainPeriod(
          times: BackupTime(roundingDown: period.lowerBound)...BackupTime(roundingUp: period.upperBound),
          lowestRevision: times.estimate(at: period.lowerBound)?.lowest.revision ?? 0,
          highestRevision: times.estimate(at: period.upperBound - 1)?.highest?.revision ?? highestRevision)
      }
    }
  }

  /// From the folder's first snapshot to its end, or to the next snapshot of the timeline if no member ran in between.
  private func uncoveredPeriods(of chain: BackupChain) -> [Range<Int64>] {
    guard let first: BackupTime = chain.snapshots.first?.through, var end: BackupTime = chain.through else {
      return []
    }
    if label != nil { end = chains.flatMap(\.snapshots).map(\.through).filter { $0 > end }.min() ?? end }
    let covering: [BackupFile] = chains.flatMap(\.entries).filter { $0.from < min($0.through, end) }
    var (periods, reached): ([Range<Int64>], BackupTime) = ([], first)
    for (from, through) in covering.map({ ($0.from, $0.through) }).sorted(by: <) + [(end, end)] {
      // A file may end up to one precision after its last proof.
      let start: Int64 = max(first, reached - Limits.Times.precision).nanoseconds
      if reached < from, case let stop = (from + .milliseconds(1)).nanoseconds, start < stop {
        let joined: Int64 = periods.last?.contains(start) == true ? periods.removeLast().lowerBound : start
        periods.append(joined..<stop)
      }
      reached = max(reached, through)
    }
    return periods
  }
}
