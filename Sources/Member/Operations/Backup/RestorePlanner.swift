import EtcdBase
import EtcdTimes

/// Plans the restore of one moment within one timeline, and plans again when a file turns out to be unusable.
///
/// A later plan must reach the same revision as the first one. It may start from an older snapshot, use another member's files, or
/// continue one member's files with those of another if `LogComparison` proves that they are the same log. It never moves to a folder
/// that is known to be another fork.
package struct RestorePlanner {
  /// Where the replay ends. A time has been resolved to an entry.
  package private(set) var moment: RestoreMoment
  /// Files whose times could not be read, in words.
  package private(set) var warnings: [String] = []
  /// Without the unusable files, and those of other forks.
  private var chains: [BackupChain]
  private let timeline: BackupTimeline
  private let logs: LogComparison
  private let isShared: RestorePlan.Proof
  /// The plan as it would be if all files were intact.
  private let wanted: RestorePlan
  private var faults: [String] = []
  package private(set) var plan: RestorePlan

  /// - Parameter scratch: a directory for temporary files.
  package init(_ moment: RestoreMoment, in timeline: BackupTimeline, _ reader: BackupReader, scratch: String)
    throws
  {
    self.moment = moment
    var usable: [BackupChain] = timeline.chains
    let logs: LogComparison = LogComparison(timeline.chains, reader, scratch: scratch)
    // Chains without an identity may belong to different histories, so one cannot continue another.
    let isShared: RestorePlan.Proof = {
      $0 == $1 || timeline.label != nil && logs.isShared($0, $1, through: $2)
    }
    (self.timeline, self.logs, self.isShared) = (timeline, logs, isShared)
    var first: RestorePlan
    switch moment {
    case .revision(let revision): first = try Self.plan(revision, in: timeline.chains, isShared)
    case .newest:
      first = try RestorePlan(moment, in: timeline.chains)
      let related: [BackupChain] = timeline.chains.filter { timeline.label != nil || $0.path == first.path }
      try Self.complete(&first, related, logs)
    case .time(let time):
      let lookup = try TimeLookup(time, in: timeline, logs, reader, scratch: scratch)
      first = try Self.plan(time, lookup, isShared)
      self.moment = .entry(min(lookup.estimate.lowest.index, first.end.index))
      (usable, warnings) = (lookup.chains, lookup.faults)
    case .entry: first = try RestorePlan(moment, in: timeline.chains)
    }
    chains = logs.withoutForks(usable, of: first.lastFolder)
    (wanted, plan) = (first, first)
  }

  /// Describes the folders whose log forks off before the last entry that the replay has applied. Neither revisions nor times show which
  /// fork the cluster has kept.
  package func rivals(at index: UInt64) -> [String] {
    guard timeline.label != nil else { return [] }
    let folder: String = plan.lastFolder
    return timeline.chains.filter { logs.fork(folder, $0.path) ?? .max < index }.map { $0.forkText(folder) }
  }

  /// One member's files if they suffice, otherwise those of several.
  static func plan(_ revision: Int64, in chains: [BackupChain], _ isShared: RestorePlan.Proof)
    throws(BackupError)
    -> RestorePlan
  {
    do throws(BackupError) { return try RestorePlan(.revision(revision), in: chains) } catch {
      guard let plan: RestorePlan = longest(before: .revision(revision), in: chains, isShared) else {
        throw error
      }
      if plan.end.revision >= revision { return plan }
      throw BackupError("\(error). To restore the newest state before it, give --revision \(plan.end.revision)")
    }
  }

  /// Leads the plan to the highest revision that any file has, or throws if files are missing on the way.
  private static func complete(_ plan: inout RestorePlan, _ chains: [BackupChain], _ logs: LogComparison)
    throws(BackupError)
  {
    guard let top: BackupChain = chains.max(by: { $0.highestRevision < $1.highestRevision }),
      case let highest = top.highestRevision, plan.end.revision < highest
    else { return }
    let disagreements: [String] = plan.disagreements
    plan = longest(before: .newest, in: logs.withoutForks(chains, of: top.path), logs.isShared) ?? plan
    plan.disagreements = disagreements
    if plan.end.revision >= highest { return }
    throw BackupError(
      "the backups reach revision \(highest), but entries are missing after revision \(plan.end.revision). "
        + "To restore that older state, add --revision \(plan.end.revision)")
  }

  /// Leads to the last entry of a time, with other members' files if necessary. A time within a gap gets the state before the gap, as an
  /// uncertain one. Throws if the time lies after a gap.
  private static func plan(_ time: Int64, _ lookup: TimeLookup, _ isShared: RestorePlan.Proof)
    throws(BackupError)
    -> RestorePlan
  {
    let index: UInt64 = lookup.estimate.lowest.index
    guard
      var plan: RestorePlan = (try? RestorePlan(.entry(index), in: lookup.chains))
        ?? longest(before: .entry(index), in: lookup.chains, isShared)
    else { throw BackupError("the backups have no snapshot that is known to precede that time") }
    plan.disagreements = lookup.disagreements
    if !lookup.estimate.isCertain || plan.end.index < index { plan.doubt = lookup.estimate }
    if let highest = plan.doubt?.highest,
      let reach = longest(before: .entry(index), in: lookup.chains, isShared)
    {
      plan.lacksDoubtedEntries = reach.end.revision < highest.revision
    }
    if plan.end.index >= index { return plan }
    plan.doubt?.knownUntil = min(time, plan.known.nanoseconds)
    if lookup.chains.flatMap(\.entries).contains(where: {
      $0.first > plan.end.index && $0.from.nanoseconds <= time
    }) {
      throw BackupError(
        "entries are missing in \(plan.lastFolder) after revision \(plan.end.revision). "
          + "To restore that older state, give --revision \(plan.end.revision) instead of --at")
    }
    return plan
  }

  /// Replaces `plan` by one that does not need this file. Returns a warning if the new plan lacks entries that changed no v3 key.
  ///
  /// - Parameter fault: names the file, and says what is wrong with it.
  package mutating func avoid(_ file: BackupFile, in folder: String, fault: String) throws(BackupError)
    -> String?
  {
    faults.append(fault)
    chains = chains.map { $0.path == folder ? $0.filter { $0 != file } : $0 }
    chains = chains.map(withoutUnproven)
    guard faults.count < Limits.Backup.damagedFiles else { throw failure("too many files cannot be used") }
    let (own, spliced): (RestorePlan?, RestorePlan?) = (
      try? RestorePlan(moment, in: chains), Self.longest(before: moment, in: chains, isShared)
    )
    defer { (plan.doubt, plan.lacksDoubtedEntries) = (wanted.doubt, wanted.lacksDoubtedEntries) }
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

  /// A member with two folders for the same entries was rolled back, and the damage may hide that they differ. So of the member's other
  /// folders, only files that precede the wanted folder or are proven to be its log may stand in.
  private func withoutUnproven(_ chain: BackupChain) -> BackupChain {
    guard let own: BackupChain = timeline.chains.first(where: { $0.path == wanted.lastFolder }),
      chain.member == own.member, let first: UInt64 = own.files.map(\.first).min(),
      // After a change of the key, the folders follow each other.
      chain.keyID == own.keyID
    else { return chain }
    return chain.filter {
      $0.last < first || logs.isShared(own.path, chain.path, through: min($0.last, wanted.end.index))
    }
  }

  private func isWhole(_ other: RestorePlan) -> Bool {
    if case .revision(let revision) = moment { return other.end.revision >= revision }
    if case .entry(let index) = moment { return other.end.index >= index }
    return other.end.revision >= wanted.end.revision && other.end.index >= wanted.end.index
  }

  /// The longest log that begins with a snapshot before the moment.
  static func longest(
    before moment: RestoreMoment, in chains: [BackupChain], _ isShared: RestorePlan.Proof
  )
    -> RestorePlan?
  {
    let early: [BackupChain] = chains.map { chain in
      chain.filter { file in
        switch moment {
        case .newest: true
        case .revision(let revision): !file.isSnapshot || file.revision <= revision
        case .entry(let index): !file.isSnapshot || file.last <= index
        case .time(let time): !file.isSnapshot || file.through.nanoseconds <= time
        }
      }
    }
    guard let preferred: RestorePlan = try? RestorePlan(.newest, in: early) else { return nil }
    // The folder that reaches furthest by itself may be one that no other can continue.
    var plans: [RestorePlan] = [preferred] + early.compactMap { try? RestorePlan(.newest, in: [$0]) }
    for place in plans.indices {
      plans[place].borrow(from: chains, if: isShared)
      plans[place].disagreements = []
    }
    return plans.max { $0.end < $1.end }
  }

  private func failure(_ reason: String) -> BackupError {
    BackupError("\(faults.first ?? ""); \(reason)")
  }
}
