import EtcdBackup
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdStateMachine
import EtcdTimes
import EtcdV2Tree

/// `snapshot restore --from`: makes a snapshot of the wanted moment, and restores that.
struct MomentRestore {
  private let invocation: Invocation
  private let moment: RestoreMoment
  private let target: any BackupTarget
  private let disk = SystemDisk()
  /// For temporary files, beside the new data.
  private let scratch: String

  init(_ invocation: Invocation) throws(Failure) {
    let flags = invocation.flags
    try invocation.expectArguments(0, "snapshot restore needs a file name or --from, not both")
    self.invocation = invocation
    moment = try Self.wantedMoment(flags)
    target = try invocation.backupTarget(flags.text("from"))
    scratch = NewDataDirectory.scratch(DataDirectory(Restore.dataDirectory(flags)))
  }

  private static func wantedMoment(_ flags: FlagValues) throws(Failure) -> RestoreMoment {
    switch (flags.isChanged("at"), flags.isChanged("revision")) {
    case (true, true): throw .badArguments("--at and --revision exclude each other")
    case (false, false): return .newest
    case (false, true): return .revision(flags.integer("revision"))
    case (true, false):
      guard let time = Timestamp(flags.text("at"))?.nanoseconds else {
        throw .badArguments(
          "--at \(flags.text("at")): a time such as 2026-12-01T03:00:00Z or 2026-12-01T04:00:00+01:00 is expected"
        )
      }
      return .time(time)
    }
  }

  func run() throws(Failure) {
    let image = scratch + "/moment.db"
    var restore = try Restore(path: image, invocation.flags)
    try restore.refuseUsedDirectories()
    defer { try? disk.removeTree(scratch) }
    try Failure.describing {
      try disk.removeTree(scratch)
      try disk.makeDirectories(scratch)
      try makeSnapshot(image, for: &restore)
    }
    try restore.run(isFromBackups: true)
    try? disk.removeTree(scratch)
    try makeDurable(parentPath(of: scratch))
  }

  private func makeSnapshot(_ path: String, for restore: inout Restore) throws {
    let catalog: BackupCatalog = BackupCatalog(
      BackupChain.chains(of: try target.list("").map(\.path)), in: target)
    let lineage: BackupLineage = try catalog.lineage(named: invocation.flags.text("history"))
    for text in lineage.warnings { Output.errorLine("Warning: \(text)") }
    let part: BackupLineage.Part = try lineage.part(for: moment)
    if part.timeline.label == nil, lineage.parts.count > 1 {
      Output.errorLine(
        "Warning: that moment is in backups without an identity, which cannot be shown to be of the same cluster"
      )
    }
    let replay: BackupReplay = try replay(part.timeline)
    let revision: Int64 = replay.store.currentRevision
    try part.check(revision)
    // Backups from before the identity count as part of the oldest timeline that has one.
    let nearest: History? = part.timeline.label == nil ? lineage.parts.compactMap(\.timeline.history).last : nil
    var parent: History? = part.timeline.history ?? replay.history ?? nearest
    if let joined: History = try setBump(&restore, at: revision, of: part.timeline, catalog) {
      parent = joined.ancestors.first?.timeline == nil ? nil : parent
    }
    _ = try replay.finish(to: path, history: parent)
    Restore.log(
      "replayed the log",
      [("entries", "\(replay.appliedCount)"), ("revision", "\(revision)")] + replay.lastTimeField + [
        ("bump-revision", "\(restore.bump)")
      ])
  }

  private func replay(_ timeline: BackupTimeline) throws -> BackupReplay {
    let progress: Progress = Progress()
    defer { progress.clear() }
    let (replay, plan): (BackupReplay, RestorePlan) = try BackupReplay.run(
      moment, of: timeline, from: target, in: scratch
    ) { text in progress.show(at: invocation.loop.clock) { text } }
    progress.clear()
    for text in plan.rivals {
      Output.errorLine("Warning: the backups disagree: \(text). To restore the first, add its folder to --from")
    }
    Restore.log(
      "chose backup",
      [
        ("from", "\(target.text)/\(plan.path)"), ("snapshot", plan.snapshot.name),
        ("files", "\(plan.entries.count + plan.borrowed.count)"), ("history", timeline.name),
      ])
    if let doubt: CommitTimes.Estimate = plan.doubt {
      let revisions = RevisionDoubt(used: replay.store.currentRevision, highest: doubt.highest?.revision)
      let advice =
        plan.lacksDoubtedEntries
        ? "The backups have a gap there, which `etcdctl backup list` shows"
        : "To choose a state yourself, give --revision instead of --at"
      Output.errorLine("Warning: \(revisions). \(advice)")
      Restore.log(
        "no member was running at that moment: this is the last state before it",
        [("known-until", BackupTime(roundingDown: doubt.knownUntil).text)])
    }
    return replay
  }

  /// Decides where the revisions continue. Returns the timeline that the member joins, if the other members have already started it.
  private func setBump(
    _ restore: inout Restore, at revision: Int64, of source: BackupTimeline, _ catalog: BackupCatalog
  ) throws -> History? {
    let folder: String = BackupChain.folder(cluster: restore.clusterID, member: restore.name)
    let started: History? =
      restore.members.count > 1 ? catalog.restoreUnderWay(from: source, at: revision, for: folder) : nil
    let theirs: Int64? = started.map { max(revision, $0.firstRevision) - revision }
    if invocation.flags.isChanged("bump-revision") {
      if restore.bump == theirs { return started }
      if restore.bump < catalog.highestRevision - revision {
        Output.errorLine(
          "Warning: with --bump-revision \(restore.bump), revisions up to \(catalog.highestRevision) are given out a second time"
        )
      }
      return nil
    }
    restore.bump = catalog.bump(from: revision)
    if let first = restore.firstRevision, first <= catalog.highestRevision { restore.firstRevision = 0 }
    guard let started, let theirs else { return nil }
    let situation: String =
      "other members were already restored to revision \(revision), and began the timeline \(started.name)"
    let anew: String = "To restore all members again instead, give --bump-revision \(restore.bump) to each"
    // A member that has never made backups would be missing from that timeline even if it had been part of it.
    guard source.chains.contains(where: { $0.member == lastPart(of: folder) }) else {
      throw BackupError("\(situation). To join them, add --bump-revision \(theirs). \(anew)")
    }
    Output.errorLine("Warning: \(situation). This member joins them. \(anew)")
    restore.bump = theirs
    return started
  }
}
