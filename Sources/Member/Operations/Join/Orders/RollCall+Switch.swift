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
    guard !confirmed.isEmpty else { return refusalToRestore }
    guard confirmed == histories else { return Self.mismatch(confirmed, found: histories) }
    // Such a member would keep serving the old data.
    if let other = survivors.first(where: {
      $0.stage == .member && $0.seat($0.id)?.isLearner != true
        && ($0.answer == nil || $0.cluster?.history == nil)
    }) {
      return
        "\(other.name) would not join the restored cluster, because it is still starting, or runs without --join or with a release before 0.4.0"
    }
    return doubt
  }

  package static func mismatch(_ confirmed: [String], found: [String]) -> String {
    "the confirmation is for history \(confirmed.isEmpty ? "none" : ClusterFacts.list(confirmed)), but the members have "
      + "\(found.isEmpty ? "no data" : ClusterFacts.list(found)). Check --endpoints, and run the command without --confirm and --replace-history"
  }

  /// The record of the member that a restore creates in place of the survivors.
  package func recordOfRestore(member: MemberID, receipt: String?) -> JoinRecord {
    var record = JoinRecord()
    record.id = member
    record.receipt = receipt
    record.isRestored = true
    record.size = survivors.compactMap(\.size).max()
    record.addresses = others.flatMap(\.peerURLs).sorted()
    record.superseded =
      (survivors.flatMap(\.superseded) + survivors.compactMap(\.cluster?.history)).withoutDuplicates
    // An unreachable member has no acknowledged write that its leader lacks.
    record.givenUp =
      (survivors.map(\.id) + survivors.filter(\.leads).flatMap(\.seats).map(\.id)).withoutDuplicates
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
