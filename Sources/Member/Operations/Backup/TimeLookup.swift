import EtcdBase
import EtcdTimes

/// Finds the last entry of a point in time, by the records of all members that have the same log.
struct TimeLookup {
  /// The folders that hold that log.
  let chains: [BackupChain]
  let estimate: CommitTimes.Estimate
  /// Conflicts between the folders, in words.
  let disagreements: [String]
  /// Files that may have dated the entries better, in words.
  private(set) var faults: [String] = []

  /// Throws if the time is uncertain because a file cannot be read. A second attempt or another key may give the exact state.
  init(
    _ time: Int64, in timeline: BackupTimeline, _ logs: LogComparison, _ reader: BackupReader, scratch: String
  )
    throws
  {
    let anchor: RestorePlan = try RestorePlan(.time(time), in: timeline.chains)
    chains = timeline.relatives(of: anchor.path, logs)
    // A wrong clock shows in what the other members have recorded a little later.
    let later: Int64 = (TimeSpan(nanoseconds: time) + Limits.Backup.clockSlack).nanoseconds
    let records: [RecordedTimes] = try chains.map {
      try RecordedTimes($0, during: time...later, reader, scratch: scratch)
    }
    let members = Dictionary(records.map { ($0.chain.path, $0.times) }) { $1 }
    let (found, conflicts) = CommitTimes.estimate(at: time, by: members)
    let conflict: String? = conflicts.first.map {
      "\($0.earlier) has changes at that time that \($0.later) has only later. A clock was wrong, or a member lagged. "
        + "To restore what one of them has, add its folder to --from"
    }
    guard let found else {
      throw BackupError(conflict ?? "the backups do not record that time. Give --revision instead of --at")
    }
    estimate = found
    disagreements = anchor.disagreements + (conflict.map { [$0] } ?? [])
    for record in records {
      guard let (file, fault) = record.unreadable.first(where: { $0.file.last > found.lowest.index }),
        file.first <= found.highest?.index ?? .max, record.chain.path == anchor.path || file.covers(time)
      else { continue }
      faults.append("\(reader.location)/\(record.chain.path)/\(file.name) cannot be used: \(fault)")
    }
    if !found.isCertain, let fault: String = faults.first {
      throw BackupError(
        "\(fault). To restore an older state, give --revision \(found.lowest.revision) instead of --at")
    }
  }
}
