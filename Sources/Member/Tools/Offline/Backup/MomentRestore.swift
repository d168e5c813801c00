import Backup
import Base
import CLI
import Config
import Event
import Storage
import V2Tree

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
      guard let time = unixNanoseconds(of: flags.text("at")) else {
        throw .badArguments(
          "--at \(flags.text("at")): a time such as 2026-12-01T03:00:00Z or 2026-12-01T04:00:00+01:00 is expected"
        )
      }
      return .time(time)
    }
  }

  func run() throws(Failure) {
    let image = scratch + "/moment.db"
    let restore = try Restore(path: image, invocation.flags, standardBump: Limits.Backup.skippedRevisions)
    try restore.refuseUsedDirectories()
    defer { try? disk.removeTree(scratch) }
    try Failure.describing {
      try disk.removeTree(scratch)
      try disk.makeDirectories(scratch)
      try makeSnapshot(image)
    }
    try restore.run()
  }

  private func makeSnapshot(_ path: String) throws {
    let plan: RestorePlan = try BackupReader(target).plan(moment, scratch: scratch)
    Restore.log(
      "chose backup",
      [
        ("from", "\(target.text)/\(plan.path)"), ("snapshot", plan.snapshot.name),
        ("files", "\(plan.entries.count)"),
      ])
    for text in plan.disagreements { Output.errorLine("Warning: the backups disagree: \(text)") }
    if !plan.isCovered {
      Restore.log(
        "no member was running at that moment: this is the last state before it",
        [("known-until", plan.known.text)])
    }
    let progress: Progress = Progress()
    let replay: BackupReplay = try BackupReplay.run(plan, until: moment, from: target, in: scratch) { text in
      progress.show(at: invocation.loop.clock) { text }
    }
    progress.clear()
    let revision = try replay.finish(to: path)
    Restore.log(
      "replayed the log",
      [("entries", "\(replay.appliedCount)"), ("revision", "\(revision)")] + replay.lastTimeField)
  }
}

/// Reads a time of `--at`, such as `2026-12-01T03:00:00Z`.
package func unixNanoseconds(of time: String) -> Int64? { V2Time.nanoseconds(time) }
