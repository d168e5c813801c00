import EtcdTimes

/// The moment to restore.
package enum RestoreMoment: Hashable, Sendable {
  /// Everything that is known to have been committed by then. Nanoseconds since 1970.
  case time(Int64)
  /// The state right after this revision.
  case revision(Int64)
  /// The state right after this log entry.
  case entry(UInt64)
  /// The newest state that there is.
  case newest

  /// All members have the same state there, whatever their clocks say.
  fileprivate var isPosition: Bool {
    switch self {
    case .revision, .entry: true
    case .time, .newest: false
    }
  }
}

/// The files that a moment is made from: a snapshot and the entries behind it.
package struct RestorePlan: Sendable {
  package var path: String
  package var snapshot: BackupFile
  package var entries: [BackupFile]
  /// Files of other members that continue the log behind `entries`.
  package private(set) var borrowed: [(folder: String, file: BackupFile)] = []
  /// The name of a file covers the time.
  private(set) var isCovered: Bool = true
  /// The last time up to the moment at which the member was part of the cluster.
  package var known: BackupTime
  /// Set if a time was requested, and the plan may end before the state of that time.
  package internal(set) var doubt: CommitTimes.Estimate?
  /// Some of the revisions in doubt cannot be restored, because the files with their entries are missing.
  package internal(set) var lacksDoubtedEntries: Bool = false
  /// Other folders whose clock or log index contradicts the choice, in words.
  package internal(set) var disagreements: [String] = []
  /// Other forks of the timeline that may have been meant instead, in words. Known only after the replay.
  package var rivals: [String] = []
  /// The first time in the chain.
  private var began: BackupTime

  /// Chooses the chain that knows the moment best. Revisions and log indexes decide before clocks, which may have been wrong.
  /// For a time, this only tells `TimeLookup` which log to examine.
  package init(_ moment: RestoreMoment, in chains: [BackupChain]) throws(BackupError) {
    if chains.allSatisfy(\.isEmpty) { throw BackupError("there are no backups") }
    let clusters = Set(chains.filter { $0.label == nil }.map(\.cluster).filter { !$0.isEmpty })
    if clusters.count > 1 {
      throw BackupError(
        "there are backups of \(clusters.count) clusters: add the folder of one to --from, "
          + clusters.sorted().joined(separator: " or "))
    }
    let plans = chains.compactMap { RestorePlan(moment, in: $0) }
    let current: [RestorePlan] = plans.filter { plan in !plans.contains { plan.isOvertaken(by: $0, at: moment) }
    }
    guard let best = current.max(by: { $0.rank(moment) < $1.rank(moment) }) else {
      throw Self.missing(moment, chains)
    }
    self = best
    disagreements = plans.compactMap { best.disagreement(with: $0, at: moment) }
  }

  /// Nil if this chain cannot restore it.
  private init?(_ moment: RestoreMoment, in chain: BackupChain) {
    let base: BackupFile?
    switch moment {
    case .time(let time): base = chain.snapshots.last { $0.through.nanoseconds <= time }
    case .revision(let revision): base = chain.snapshots.last { $0.revision <= revision }
    case .entry(let index): base = chain.snapshots.last { $0.last <= index }
    case .newest: base = chain.snapshots.last
    }
    guard let base else { return nil }
    path = chain.path
    snapshot = base
    began = chain.files.map(\.from).min() ?? base.from
    let following = chain.continuation(of: base.last)
    switch moment {
    case .time(let time):
      // After a restart, a file may begin with entries that were applied before its time. So one more is read.
      let count = following.prefix { $0.from.nanoseconds <= time }.count
      entries = Array(following.prefix(count + 1))
      isCovered = following.contains { $0.covers(time) }
      known = min(
        following.prefix(count).last?.through ?? base.through, max(BackupTime(roundingDown: time), base.through)
      )
    case .revision(let revision):
      guard revision <= max(following.last?.revision ?? 0, base.revision) else { return nil }
      // The revision in a snapshot's name may be a little ahead of its content, so the next file is read in any case.
      let count = following.prefix { $0.revision < revision }.count
      entries = Array(following.prefix(count + 1))
      known = entries.last?.through ?? base.through
    case .entry(let index):
      guard index <= (following.last ?? base).last else { return nil }
      entries = index == base.last ? [] : following.filter { $0.first <= index }
      known = entries.last?.through ?? base.through
    case .newest:
      entries = following
      known = following.last?.through ?? base.through
    }
  }

  /// The newest revision and entry in the files.
  var end: (revision: Int64, index: UInt64) {
    let last: BackupFile = borrowed.last?.file ?? entries.last ?? snapshot
    return (max(snapshot.revision, last.revision), last.last)
  }

  /// The folder whose log the plan ends in.
  var lastFolder: String { borrowed.last?.folder ?? path }

  /// Whether two folders have the same log up to an entry.
  typealias Proof = (String, String, UInt64) -> Bool

  /// Continues the log as far as the files of any folder with the same log reach.
  mutating func borrow(from chains: [BackupChain], if isShared: Proof) {
    while true {
      let index: UInt64 = end.index
      let offers: [(folder: String, files: [BackupFile])] = chains.map { ($0.path, $0.continuation(of: index)) }
      let proven = offers.filter { !$0.files.isEmpty && isShared(lastFolder, $0.folder, index) }
      guard let best = proven.max(by: { $0.files.last?.last ?? 0 < $1.files.last?.last ?? 0 }) else { return }
      borrowed += best.files.map { (best.folder, $0) }
    }
  }

  /// The revision that the member had for certain by the moment.
  private func revision(by moment: RestoreMoment) -> Int64 {
    guard case .time(let time) = moment else { return end.revision }
    return (entries.last { $0.through.nanoseconds <= time } ?? snapshot).revision
  }

  /// True if the other member ran beside this one, and had passed this chain's last revision by the moment.
  private func isOvertaken(by other: RestorePlan, at moment: RestoreMoment) -> Bool {
    guard case .time = moment else { return false }
    return began <= other.known && end.revision < other.revision(by: moment)
  }

  private func rank(_ moment: RestoreMoment) -> (Int64, UInt64, BackupTime, String) {
    // Each chain that has a revision has all of it.
    if moment.isPosition { return (0, 0, known, path) }
    return isCovered ? (end.revision, end.index, known, path) : (-1, 0, known, path)
  }

  private func disagreement(with other: RestorePlan, at moment: RestoreMoment) -> String? {
    if moment.isPosition { return nil }
    guard contradicts(other, at: moment) || other.contradicts(self, at: moment) else { return nil }
    return
      "\(other.position(moment)), but \(position(moment)). A clock was wrong, or the cluster was set back, "
      + "or the members' stores differ. To restore the first, add its folder to --from"
  }

  /// This chain has a lower revision than the other one, although its clock or its log says that it is not behind.
  private func contradicts(_ other: RestorePlan, at moment: RestoreMoment) -> Bool {
    end.revision < other.revision(by: moment) && (known >= other.known || end.index > other.end.index)
  }

  private func position(_ moment: RestoreMoment) -> String {
    "\(path) has revision \(revision(by: moment)) at \(known.text)"
  }

  private static func missing(_ moment: RestoreMoment, _ chains: [BackupChain]) -> BackupError {
    switch moment {
    case .time:
      let first = chains.flatMap(\.snapshots).map(\.through).min()
      return BackupError(
        first.map { "the oldest moment in the backups is \($0.text)" } ?? "the backups have no snapshot yet")
    case .revision(let revision):
      let known = chains.flatMap(\.files).map(\.revision)
      return BackupError(
        "revision \(revision) cannot be restored: the backups have \(known.min() ?? 0) to \(known.max() ?? 0), and "
          + "`etcdctl backup list` shows what is missing between")
    case .entry(let index): return BackupError("no snapshot in the backups leads to the log entry \(index)")
    case .newest: return BackupError("the backups have no snapshot yet")
    }
  }
}
