import EtcdBase
import EtcdTimes

// What `backup verify` checks between folders. Folders without an identity may be of different histories, so they are not compared.

extension BackupTimeline {
  /// Describes the changes that cannot be restored between two consecutive folders of a member, even with other members' files.
  package func gaps(_ logs: LogComparison) -> [String] {
    guard label != nil else { return [] }
    let folders: [BackupChain] = chains.filter { !$0.snapshots.isEmpty }.sorted { $0.path < $1.path }
    return zip(folders, folders.dropFirst()).compactMap { old, new in
      guard old.member == new.member, let next: BackupFile = new.snapshots.first,
        var plan: RestorePlan = try? RestorePlan(.newest, in: [old]), plan.end.index < next.last
      else { return nil }
      if covers(plan.end.index...next.last, of: old, logs) { return nil }
      plan.borrow(from: chains, if: logs.isShared)
      guard plan.end.index < next.last, plan.end.revision < next.revision else { return nil }
      return
        "\(old.path): moments are missing between revision \(plan.end.revision) and revision \(next.revision), where \(new.path) begins"
    }
  }

  /// Whether the state after each of these entries of a folder's log can be restored, from the files of any member.
  package func covers(_ entries: ClosedRange<UInt64>, of chain: BackupChain, _ logs: LogComparison) -> Bool {
    let members: [BackupChain] = relatives(of: chain.path, logs)
    let isShared: RestorePlan.Proof = { $0 == $1 || label != nil && logs.isShared($0, $1, through: $2) }
    var reached: UInt64 = entries.lowerBound
    while reached < entries.upperBound {
      guard let plan = RestorePlanner.longest(before: .entry(reached), in: members, isShared),
        plan.end.index > reached
      else { return false }
      reached = plan.end.index
    }
    return true
  }

  /// Describes the folders that show that the newest state, restored by `plan`, may not be the state of the cluster.
  package func contradictions(of plan: RestorePlan, _ logs: LogComparison) -> [String] {
    guard label != nil else { return [] }
    return chains.compactMap { chain in
      if logs.fork(plan.lastFolder, chain.path) != nil { return chain.forkText(plan.lastFolder) }
      if let restored: BackupFile = plan.borrowed.last?.file ?? plan.entries.last,
        let other: BackupFile = chain.entries.last, other.last >= restored.last,
        other.revision < restored.revision,
        logs.isShared(plan.lastFolder, chain.path, through: restored.last)
      {
        return
          "\(plan.lastFolder) has revision \(restored.revision), but \(chain.path) reaches only revision \(other.revision) "
          + "with the same log. The members' stores differ. Run `etcdctl doctor` to find the wrong one"
      }
      // Retention may have removed all entries that could be compared.
      guard let end: BackupFile = chain.newestState.last,
        plan.end.revision > end.revision,
        end.through > (plan.borrowed.last?.file.through ?? plan.known) + Limits.Backup.clockSlack,
        !logs.isShared(plan.lastFolder, chain.path, through: end.last)
      else { return nil }
      return
        "\(chain.path) was written after \(plan.lastFolder), but has only revision \(end.revision). A clock was wrong, or the cluster was set back"
    }
  }
}

extension BackupChain {
  func forkText(_ other: String) -> String {
    "\(path) (revision \(highestRevision) at \(through?.text ?? "no time")) and \(other) hold different logs, as happens when volumes are rolled back"
  }
}
