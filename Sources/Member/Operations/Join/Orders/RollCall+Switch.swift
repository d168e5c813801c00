import EtcdBase
import EtcdDiagnosis

// The rules for the last step of `etcdctl cluster recover` and `restore`, in which a new timeline replaces the old ones.

extension RollCall {
  /// What a confirmation must name to replace the data of all survivors. The result of an interrupted switch does not count while it waits
  /// beside the history that it was meant to replace, so the same confirmation stays valid.
  package var histories: [String] {
    let isInterrupted =
      own.stage != .member && own.receipt != nil && others.contains { $0.stage == .member && own.replaces($0) }
    return Set(survivors.filter { !isInterrupted || $0 != own }.map(\.historyLabel)).sorted()
  }

  package func refusalToInstall(replacing confirmed: [String]) -> String? {
    if confirmed.isEmpty, !survivors.isEmpty {
      return
        "only a cluster without data can be restored, and there is data on \(ClusterFacts.list(survivors.map(\.name)))"
    }
    guard confirmed == histories else { return Self.mismatch(confirmed, found: histories) }
    // Such a member would keep serving the old data.
    if let other = survivors.first(where: {
      $0.stage == .member && $0.seat($0.id)?.isLearner != true
        && ($0.answer == nil || $0.cluster?.history == nil)
    }) {
      return
        "\(other.name) would not join the restored cluster, because it is still starting, or runs without --join or with a release before 0.6.0"
    }
    return doubt
  }

  package static func mismatch(_ confirmed: [String], found: [String]) -> String {
    "the confirmation is for history \(confirmed.isEmpty ? "none" : ClusterFacts.list(confirmed)), but the members have "
      + "\(found.isEmpty ? "no data" : ClusterFacts.list(found)). Check --endpoints, and run the command without --confirm and --replace-history"
  }

  /// The other processes that a takeover by this one stops.
  func participants(isRestore: Bool) -> [Presence] {
    others.filter { $0.canPledge && (isRestore || $0.stage == .empty || $0.belongs(with: own)) }
  }

  /// Who could still form a quorum after a takeover by this process.
  package func unstoppable(isRestore: Bool) -> [String] {
    let stopped = [own] + participants(isRestore: isRestore)
    var fence = fence
    // Without `--join`, there is no survey from which the fence could have learned the membership.
    fence.learn(from: all)
    return fence.missing(stopped: stopped, running: all.filter { !stopped.contains($0) })
  }

  /// Applies unless the operator forces the takeover.
  package func refusalToTakeOver(isRestore: Bool) -> String? {
    let missing = unstoppable(isRestore: isRestore)
    guard !missing.isEmpty else { return nil }
    if case let absent = Fence.absentCoordinators(of: all), !absent.isEmpty {
      return "an earlier command may already have begun a new timeline on \(ClusterFacts.list(absent)). "
        + "Bring that member back, or stop its machine yourself and add --force"
    }
    return Self.text(missing: missing)
      + ". Bring back a majority of the voters, or stop those machines yourself and add --force"
  }

  static func text(missing: [String]) -> String {
    "the command cannot stop \(ClusterFacts.list(missing)), which could keep accepting writes to the old data"
  }

  /// A paused process continues with its old cluster when it resumes.
  package var refusalForFrozenVoters: String? {
    let missing = unstoppable(isRestore: false)
    let found = fence.memberships.flatMap(\.voters).filter {
      missing.contains($0.title) && $0.peerURLs.contains(where: frozen.contains)
    }
    guard !found.isEmpty else { return nil }
    return
      "unreachable members are alive: the processes of \(ClusterFacts.list(Set(found.map(\.title)).sorted())) accept connections, but do not reply. "
      + "Resume or stop them. To give up their writes anyway, add --force"
  }

  /// The members that do not join a new timeline by themselves.
  package var dropped: [Seat] {
    let present = fence.memberships.flatMap(\.seats).filter { $0.isWitness || $0.isUnmanaged }
    return (present + all.flatMap(\.dropped)).reduce(into: []) { found, seat in
      if !found.contains(where: { $0.takesPlace(of: seat) }) { found.append(seat) }
    }
  }

  /// For `History.replaced`.
  ///
  /// - Parameter shown: the revision of each history that the operator has seen and given up.
  package func replacedTimelines(shown: [String: Int64]) -> [History.Ancestor] {
    let names =
      (survivors.compactMap(\.cluster?.history) + fence.memberships.map(\.history)
      + survivors.flatMap { $0.superseded.reversed() }).withoutDuplicates
    return names.prefix(Limits.History.ancestors).map { name in
      History.Ancestor(timeline: RandomID(hex: name.drop { $0 != "/" }.dropFirst()), revision: shown[name] ?? 0)
    }
  }

  /// The highest revision that a member reports in each history.
  package var revisions: [String: Int64] {
    Dictionary(survivors.map { ($0.historyLabel, $0.revision ?? 0) }, uniquingKeysWith: max)
  }

  /// What a restore must keep.
  package var security: ClientSecurity { ClientSecurity(strictestOf: survivors.map(\.security)) }

  /// The record of the member that a restore creates in place of the survivors.
  package func recordOfRestore(member: MemberID, receipt: String?) -> JoinRecord {
    var record = JoinRecord()
    record.dropped = dropped
    record.id = member
    record.receipt = receipt
    record.isRestored = true
    record.size = survivors.compactMap(\.size).max()
    record.addresses = others.flatMap(\.peerURLs).sorted()
    record.superseded =
      (survivors.flatMap(\.superseded) + survivors.compactMap(\.cluster?.history)).withoutDuplicates
    return record
  }

  /// A member that has yet to notice that its history was replaced, and may still serve clients.
  package func straggler(behind successor: Presence) -> Presence? {
    survivors.first { $0.stage == .member && $0.answer != nil && successor.supersedes($0) }
  }

  /// The processes that have stopped serving a replaced history, and still have its data.
  package func waiting(behind successor: Presence) -> [Presence] {
    survivors.filter { $0.stage != .member && successor.supersedes($0) }
  }

  package var highestRevision: Int64 { all.compactMap(\.revision).max() ?? 0 }

  /// The revision at which a new timeline begins. A watcher that resumes above it would miss changes without an error.
  ///
  /// An earlier timeline may have left no trace, as when all volumes are lost twice and one snapshot is restored both times. So the revision
  /// follows the clock, which advances faster than a cluster writes. It runs ahead of the clock only if a known revision already does.
  package func firstRevision(above surveyed: Int64, wallNanoseconds: Int64) -> Int64 {
    let known = min(max(surveyed, highestRevision), Int64(Limits.Raft.index))
    let byClock =
      (wallNanoseconds - Limits.Join.revisionEpoch.nanoseconds) / Limits.Join.revisionTime.nanoseconds
    return byClock > known ? byClock : known + Limits.Backup.skippedRevisions
  }
}

extension Presence {
  /// How a confirmation names the data of this process.
  package var historyLabel: String { cluster?.history ?? cluster?.name ?? "unknown" }

  fileprivate func replaces(_ other: Presence) -> Bool {
    cluster != other.cluster && superseded.contains(other.historyLabel)
  }
}
