import EtcdBase
import EtcdDisk
import EtcdTimes

/// The histories in a backup location. Chooses one for a restore, or refuses if the choice would be a guess.
///
/// The folders do not tell histories apart: clusters with the same flags have the same cluster ID, and so does a cluster after a restore.
package struct BackupCatalog {
  /// In the order in which they were last written.
  package let timelines: [BackupTimeline]
  /// Labels that could not be read.
  private let warnings: [String]

  package init(_ chains: [BackupChain], in target: any BackupTarget) {
    var warnings: [String] = []
    let groups: [BackupLabel?: [BackupChain]] = Dictionary(grouping: chains.filter { !$0.isEmpty }, by: \.label)
    let found: [BackupTimeline] = groups.map { label, chains in
      var history: History?
      // After a key rotation only the newer folders may be readable.
      let newestFirst: [BackupChain] = chains.sorted { lastPart(of: $0.path) > lastPart(of: $1.path) }
      let isEncrypted: Bool = chains.contains { $0.keyID != nil }
      for chain in isEncrypted ? newestFirst : chains where history == nil {
        do throws(BackupError) { history = try label?.read(in: chain.path, of: target) } catch {
          warnings.append("\(target.text)/\(chain.path)/\(label?.name ?? "") cannot be used: \(error)")
        }
      }
      return BackupTimeline(label: label, history: history, chains: chains)
    }
    timelines = found.sorted { ($0.times.upperBound, $0.name) < ($1.times.upperBound, $1.name) }
    self.warnings = warnings
  }

  private var unknown: BackupTimeline? { timelines.first { $0.label == nil } }
  private var known: [BackupTimeline] { timelines.filter { $0.label != nil } }
  package var highestRevision: Int64 { timelines.map(\.highestRevision).max() ?? 0 }

  package func timeline(_ id: RandomID) -> BackupTimeline? { timelines.first { $0.label?.timeline == id } }

  // MARK: Choosing

  /// - Parameter wanted: a system, a timeline, both as `History.name` has them, or `unknown`. Empty: the timeline that ran last,
  ///   of those that no other has replaced.
  package func lineage(named wanted: String = "") throws(BackupError) -> BackupLineage {
    if timelines.isEmpty { throw BackupError("there are no backups") }
    let named: [BackupTimeline] = wanted.isEmpty ? try onlySystem() : try timelines(named: wanted)
    let current: [BackupTimeline] = named.filter { former in !named.contains { $0.hasReplaced(former) } }
    let candidates: [BackupTimeline] = current.isEmpty ? named : current
    guard let last: BackupTimeline = candidates.last else { broken("no timeline to choose from") }
    if last.label == nil { try refuseTwins(in: last) }
    var lineage: BackupLineage = lineage(of: last)
    lineage.warnings = warnings + (try rivals(of: last, among: candidates.dropLast()))
    if wanted.isEmpty, last.label != nil, let unknown, !unknown.chains.allSatisfy(\.snapshots.isEmpty) {
      lineage.warnings.append(
        "there are also backups without an identity. To restore those, add \(unknown.summary)")
    }
    return lineage
  }

  /// The backups that lead to a running cluster.
  package func lineage(of history: History) -> BackupLineage {
    let label: BackupLabel = BackupLabel(history)
    let chains: [BackupChain] = timelines.first { $0.label == label }?.chains ?? []
    return lineage(of: BackupTimeline(label: label, history: history, chains: chains))
  }

  private func lineage(of tip: BackupTimeline) -> BackupLineage {
    var parts: [BackupLineage.Part] = [.init(timeline: tip, lastRevision: .max)]
    var last: Int64 = .max
    func add(_ found: BackupTimeline?, _ id: RandomID?, through revision: Int64) {
      last = min(last, revision)
      let label: BackupLabel? = id.flatMap { id in
        tip.label.map { BackupLabel(system: $0.system, timeline: id) }
      }
      parts.append(.init(timeline: found ?? BackupTimeline(label: label, chains: []), lastRevision: last))
    }
    for ancestor in tip.history?.ancestors ?? [] {
      add(ancestor.timeline.map(timeline) ?? unknown, ancestor.timeline, through: ancestor.revision)
    }
    if let root: History = parts.last?.timeline.history, root.origin == .upgraded, let unknown {
      add(unknown, nil, through: root.firstRevision)
    }
    return BackupLineage(parts: parts)
  }

  private func timelines(named wanted: String) throws(BackupError) -> [BackupTimeline] {
    let found: [BackupTimeline] = timelines.filter {
      [$0.name, $0.label?.system.hex, $0.label?.timeline.hex].contains(wanted)
    }
    if found.isEmpty { throw refusal("there are no backups of the history \(goQuoted(wanted))") }
    return found
  }

  private func onlySystem() throws(BackupError) -> [BackupTimeline] {
    if known.isEmpty { return timelines }
    let systems: Int = Set(known.map(\.label?.system)).count
    if systems > 1 { throw refusal("there are backups of \(systems) different clusters") }
    if let stranger: BackupChain = unknown?.chains.first(where: { !$0.snapshots.isEmpty && !isExplained($0) }) {
      throw refusal("the backups in \(stranger.path) have no identity, and may be of another cluster")
    }
    return known
  }

  /// Whether a chain without an identity fits the known timelines: it ended before the cluster got its identity, or it is of a member that
  /// ran an earlier release beside the others, and has nothing newer.
  private func isExplained(_ chain: BackupChain) -> Bool {
    guard let end: BackupTime = chain.through else { return true }
    return known.contains { timeline in
      guard let history: History = timeline.history else { return false }
      let hasSameID: Bool = timeline.chains.contains { $0.cluster == chain.cluster }
      let continuesUnknown: Bool =
        history.ancestors.first.map { $0.timeline == nil } ?? (history.origin == .upgraded && hasSameID)
      if continuesUnknown, end <= history.began + Limits.Backup.clockSlack { return true }
      let alone: BackupTimeline = BackupTimeline(chains: [chain])
      return hasSameID && !timeline.chains.contains { $0.member == chain.member }
        && alone.highestRevision <= timeline.highestRevision
        && timeline.times.lowerBound - Limits.Backup.clockSlack <= end
    }
  }

  /// Without identities, two clusters show only where one member seems to have had two data directories at the same time.
  private func refuseTwins(in timeline: BackupTimeline) throws(BackupError) {
    let chains: [BackupChain] = timeline.chains.filter { !$0.snapshots.isEmpty }
    for (place, chain) in chains.enumerated() {
      for other in chains[..<place] where parentPath(of: other.path) == parentPath(of: chain.path) {
        guard chain.overlaps(other) else { continue }
        throw BackupError(
          "\(other.path) and \(chain.path) were written at the same time, by two clusters with the same flags and without an "
            + "identity. Add the folder of one to --from; `etcdctl backup list` shows their times and revisions"
        )
      }
    }
  }

  /// Warnings about timelines that may have been meant instead. Throws if one of them may still be running.
  private func rivals(of last: BackupTimeline, among others: some Sequence<BackupTimeline>) throws(BackupError)
    -> [String]
  {
    var found: [String] = []
    for other in others {
      let isConcurrent: Bool = last.ran(beside: other)
      if isConcurrent, last.times.upperBound <= other.times.upperBound + Limits.Backup.rivalTime {
        throw refusal("the timelines \(other.name) and \(last.name) ran at the same time, or a clock was wrong")
      }
      guard isConcurrent || other.history?.beganSeconds ?? .min > last.history?.beganSeconds ?? .max else {
        continue
      }
      found.append(
        "\(last.name) ran last, but there is another timeline. To restore that one, add \(other.summary)")
    }
    return found
  }

  private func refusal(_ reason: String) -> BackupError {
    BackupError("\(reason). Choose one:" + timelines.map { "\n  " + $0.summary }.joined())
  }
}

extension BackupTimeline {
  /// After a forced takeover, the former members may have kept running. Later writes show that, and the choice is then open again.
  fileprivate func hasReplaced(_ other: BackupTimeline) -> Bool {
    guard let history, let last = other.label.flatMap({ history.lastRevision(replacedIn: $0.timeline) }) else {
      return false
    }
    let lastWrite: BackupTime? = other.files.filter { $0.revision == other.highestRevision }.map(\.through)
      .min()
    return other.highestRevision <= last
      || lastWrite ?? history.began <= history.began + Limits.Backup.takeoverSlack
  }
}

extension History {
  /// The start of the second in which the timeline began.
  var began: BackupTime { BackupTime(roundingDown: TimeSpan.seconds(beganSeconds).nanoseconds) }
}
