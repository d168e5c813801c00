import Base
import Storage

/// Plans the restore of one moment within one timeline, and plans again when a file turns out to be unusable.
///
/// A later plan must reach the same revision as the first one. It may start from an older snapshot, use another member's files, or
/// continue one member's files with those of another: all members of a timeline have the same log.
package struct RestorePlanner {
  private let moment: RestoreMoment
  private let reader: BackupReader
  private let scratch: String
  /// Without the unusable files.
  private var chains: [BackupChain]
  /// Chains without an identity may belong to different histories, so one cannot continue another.
  private let isOneLog: Bool
  /// The plan as it would be if all files were intact.
  private let wanted: RestorePlan
  private var faults: [String] = []
  package private(set) var plan: RestorePlan

  /// - Parameter scratch: a directory for temporary files.
  package init(_ moment: RestoreMoment, in timeline: BackupTimeline, _ reader: BackupReader, scratch: String)
    throws
  {
    (self.moment, self.reader, self.scratch) = (moment, reader, scratch)
    (chains, isOneLog) = (timeline.chains, timeline.label != nil)
    var first: RestorePlan =
      if case .revision(let revision) = moment { try Self.plan(revision, in: chains, isOneLog: isOneLog) } else
      {
        try reader.plan(moment, in: chains, scratch: scratch)
      }
    if moment == .newest { try Self.complete(&first, chains, isOneLog: isOneLog) }
    if case .time(let time) = moment { try Self.bridge(&first, to: time, chains, isOneLog: isOneLog) }
    (wanted, plan) = (first, first)
  }

  /// One member's files if they suffice, otherwise those of several.
  static func plan(_ revision: Int64, in chains: [BackupChain], isOneLog: Bool) throws(BackupError)
    -> RestorePlan
  {
    do throws(BackupError) { return try RestorePlan(.revision(revision), in: chains) } catch {
      guard let plan: RestorePlan = longest(before: .revision(revision), in: chains, isOneLog: isOneLog),
        plan.end.revision >= revision
      else { throw error }
      return plan
    }
  }

  /// Leads the plan to the highest revision that any file has, or throws if files are missing on the way.
  private static func complete(_ plan: inout RestorePlan, _ chains: [BackupChain], isOneLog: Bool)
    throws(BackupError)
  {
    let related: [BackupChain] = chains.filter { isOneLog || $0.path == plan.path }
    let revisions: [Int64] = related.flatMap { $0.files.map(\.revision) + $0.checkpoints.map(\.revision) }
    let highest: Int64 = revisions.max() ?? 0
    if plan.end.revision < highest { plan.borrow(from: related) }
    if plan.end.revision >= highest { return }
    throw BackupError(
      "the backups reach revision \(highest), but entries are missing after revision \(plan.end.revision). "
        + "To restore that older state, add --revision \(plan.end.revision)")
  }

  /// If entries are missing where the plan ends, takes them from other members. Throws if some that were applied before the time remain
  /// missing, and warns if that cannot be told.
  private static func bridge(_ plan: inout RestorePlan, to time: Int64, _ chains: [BackupChain], isOneLog: Bool)
    throws(BackupError)
  {
    let end: (revision: Int64, index: UInt64) = plan.end
    // After a change of the key, the member's next folder has the entries from before its first snapshot.
    if !plan.isCovered, isOneLog,
      let next: BackupChain = chains.first(where: { chain in
        parentPath(of: chain.path) == parentPath(of: plan.path)
          && chain.keyID != BackupKey.id(ofFolder: plan.path)
          && chain.continuation(of: end.index).contains { $0.covers(time) }
      })
    {
      plan.borrow(from: [next])
      return plan.isCovered = true
    }
    guard !plan.isCovered, let own: BackupChain = chains.first(where: { $0.path == plan.path }),
      let next: BackupFile = own.entries.first(where: { $0.last > end.index }), next.first - 1 > end.index
    else { return }
    if isOneLog { plan.borrow(from: chains) }
    if plan.end.index >= next.last { return plan.isCovered = true }
    let gap: String = "entries are missing in \(own.path) after revision \(plan.end.revision)"
    guard next.from.nanoseconds > time else {
      throw BackupError(
        "\(gap). To restore that older state, give --revision \(plan.end.revision) instead of --at")
    }
    plan.disagreements.append("\(gap), and may have been applied before that time")
  }

  /// Replaces `plan` by one that does not need this file. Returns a warning if the new plan lacks entries that changed no v3 key.
  ///
  /// - Parameter fault: names the file, and says what is wrong with it.
  package mutating func avoid(_ file: BackupFile, in folder: String, fault: String) throws(BackupError)
    -> String?
  {
    faults.append(fault)
    chains = chains.map { $0.path == folder ? $0.filter { $0 != file } : $0 }
    guard faults.count < Limits.Backup.damagedFiles else { throw failure("too many files cannot be used") }
    let (own, spliced): (RestorePlan?, RestorePlan?) = (
      try? reader.plan(moment, in: chains, scratch: scratch), splice()
    )
    let candidates: [RestorePlan] = [own, spliced].compactMap { $0 }
    if let whole: RestorePlan = candidates.first(where: isWhole) {
      plan = whole
      return nil
    }
    guard let best: RestorePlan = candidates.max(by: { $0.end < $1.end }) else {
      throw failure("no other snapshot is old enough")
    }
    guard best.end.revision >= wanted.end.revision else {
      throw failure(
        "the other files reach only revision \(best.end.revision). To restore that older state, "
          + "give --revision \(best.end.revision) with --from")
    }
    plan = best
    return
      "the intact files have the same revision, but lack the log entries \(best.end.index &+ 1) to \(wanted.end.index). "
      + "Those changed no v3 key, but may have changed leases, users or v2 keys"
  }

  private func isWhole(_ other: RestorePlan) -> Bool {
    if case .revision(let revision) = moment { return other.end.revision >= revision }
    if case .time = moment, other.isCovered, other.end.index >= wanted.witnessed { return true }
    return other.end.revision >= wanted.end.revision && other.end.index >= wanted.end.index
  }

  /// The longest log that begins with a snapshot before the moment.
  private static func longest(before moment: RestoreMoment, in chains: [BackupChain], isOneLog: Bool)
    -> RestorePlan?
  {
    let early: [BackupChain] = chains.map { chain in
      chain.filter { file in
        switch moment {
        case .newest: true
        case .revision(let revision): !file.isSnapshot || file.revision <= revision
        case .time(let time): !file.isSnapshot || file.through.nanoseconds <= time
        }
      }
    }
    guard var plan: RestorePlan = try? RestorePlan(.newest, in: early) else { return nil }
    if isOneLog { plan.borrow(from: chains) }
    plan.disagreements = []
    return plan
  }

  private func splice() -> RestorePlan? {
    guard var plan: RestorePlan = Self.longest(before: moment, in: chains, isOneLog: isOneLog) else {
      return nil
    }
    (plan.witnessed, plan.isCovered, plan.known) = (wanted.witnessed, false, wanted.known)
    if plan.end.index >= wanted.end.index { plan.isCovered = wanted.isCovered }
    return plan
  }

  private func failure(_ reason: String) -> BackupError {
    BackupError("\(faults.first ?? ""); \(reason)")
  }
}
