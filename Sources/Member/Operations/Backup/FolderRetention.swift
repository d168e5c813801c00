import EtcdBase
import EtcdTimes

/// Decides what has expired in the other folders of a member's timeline: those of its earlier data directories, keys and names, and those
/// of other members.
///
/// Members do not coordinate this. They may be stopped or paused, and may differ in retention and clock. A folder expires only if:
///
/// - Nothing was written to it within this member's retention, nor within that of its writer. For a folder under another name, this is
///   measured by the slowest clock that is still writing, so a running member's folder never expires.
/// - Another folder has a snapshot from before the retention period that contains all of its entries. No restore within the period then
///   needs it. This compares log indexes, so it holds even if the writer's clock was wrong.
/// - The member's own newest snapshot, which it has verified, supersedes it too. Superseding is a strict order on snapshots, so two
///   cleaners never remove each other's last copy.
///
/// For example, with a retention of 7 days, a container stops on day 1 and is recreated under a new name on day 3. The old folder is the
/// only source for day 2, so it expires on day 10.
struct FolderRetention {
  struct Folder {
    var chain: BackupChain
    var records: [RetentionRecord]
    /// Member IDs. Empty if unknown.
    var writers: Set<UInt64>
    /// The folder has not been observed to stay unchanged.
    var mayBeInUse: Bool

    /// By the writer's clock. An idle member writes only checkpoints.
    var lastWrite: BackupTime {
      ([chain.start, chain.through].compactMap { $0 } + chain.checkpoints.map(\.time)).max()
        ?? BackupTime(milliseconds: 0)
    }

    func hasSameWriter(as other: Folder) -> Bool {
      chain.member == other.chain.member || !writers.isDisjoint(with: other.writers)
    }

    /// One member seems to have written both folders at the same time, so they may hold different logs. Some overlap is harmless: at a key
    /// rotation, between the clocks of two hosts, and where release 0.3.0 reused a folder's start time under a new member name.
    func isClone(of other: Folder) -> Bool {
      guard hasSameWriter(as: other), chain.keyID == other.chain.keyID, chain.overlaps(other.chain) else {
        return false
      }
      if chain.member == other.chain.member { return true }
      return other.chain.start.map { $0 != chain.start && $0 + Limits.Backup.clockSlack < lastWrite } ?? false
    }
  }

  enum Verdict {
    case keep
    /// The folder is old, but its newest state may exist nowhere else, as after the rollback of a volume.
    case keepNewestState
    case remove
  }

  /// The folder that the member writes.
  let own: Folder
  /// All folders of its timeline.
  let folders: [Folder]
  let retention: TimeSpan
  let now: BackupTime

  func verdict(on folder: Folder) -> Verdict {
    let hasOwnName: Bool = folder.chain.member == own.chain.member
    let time: BackupTime = hasOwnName ? now : folders.filter(\.mayBeInUse).map(\.lastWrite).reduce(now, min)
    guard folder.chain.path != own.chain.path, let newest: BackupFile = own.chain.snapshots.last,
      let wanted: TimeSpan = writersRetention(of: folder), folder.lastWrite < time - max(wanted, retention)
    else { return .keep }
    let oldest: BackupTime = time - retention
    let hasSuccessor: Bool = folders.contains { other in
      other.chain.snapshots.contains { $0.through <= oldest && $0.supersedes(folder.chain) }
        && writersRetention(of: other) ?? retention >= retention
    }
    let isOfClone: Bool = folders.contains { $0.lastWrite >= oldest && folder.isClone(of: $0) }
    if hasSuccessor, !isOfClone, newest.supersedes(folder.chain) { return .remove }
    return hasOwnName ? .keepNewestState : .keep
  }

  /// Nil if the writer keeps everything, or ran a release that did not record its retention.
  private func writersRetention(of folder: Folder) -> TimeSpan? {
    if folder.hasSameWriter(as: own) { return retention }
    let related: [Folder] = folders.filter(folder.hasSameWriter)
    let recorded: [Int64] = related.flatMap(\.records).map(\.milliseconds)
    // The record follows the first snapshot, before which nothing can be restored.
    if recorded.isEmpty, related.allSatisfy(\.chain.snapshots.isEmpty) { return retention }
    return recorded.contains(0) ? nil : recorded.max().map { .milliseconds($0) }
  }
}

extension BackupFile {
  /// This snapshot contains every entry of the chain, and comes after all of its snapshots.
  fileprivate func supersedes(_ chain: BackupChain) -> Bool {
    chain.snapshots.allSatisfy { ($0.last, $0.through) < (last, through) }
      && chain.files.allSatisfy { $0.last <= last && $0.revision <= revision }
  }
}
