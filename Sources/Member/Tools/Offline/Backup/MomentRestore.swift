import Backup
import Base
import CLI
import Config
import Event
import Storage
import V2Tree
import Wire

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
      guard let time = V2Time.nanoseconds(flags.text("at")) else {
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
    let plan = try RestorePlan(moment, in: BackupChain.chains(of: try target.list("").map(\.path)))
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
    let source = scratch + "/snapshot.db"
    let progress = Progress()
    try fetch(plan.path, plan.snapshot, to: source, progress)
    let replay = try BackupReplay(source, in: scratch, until: moment, through: lastWitnessed(plan))
    for (number, file) in plan.entries.enumerated() where !replay.isFinished {
      progress.show(at: invocation.loop.clock) { "replaying file \(number + 1) of \(plan.entries.count)" }
      let local = scratch + "/" + file.name
      try fetch(plan.path, file, to: local, progress)
      try replay.apply(local, file)
      try disk.remove(local)
    }
    progress.clear()
    let revision = try replay.finish(to: path)
    Restore.log(
      "replayed the log",
      [("entries", "\(replay.appliedCount)"), ("revision", "\(revision)")] + replay.lastTimeField)
  }

  /// The newest entry that another member had applied by the moment; 0 without one.
  private func lastWitnessed(_ plan: RestorePlan) throws -> UInt64 {
    guard case .time(let time) = moment else { return 0 }
    var newest: UInt64 = 0
    let local = scratch + "/witness.log"
    for path in plan.witnesses {
      try target.save(path, to: local)
      let file = try disk.open(local, .read)
      defer { file.close() }
      let reader = AppliedLogReader(file)
      reading: while let record = try? reader.next() {
        switch record {
        case .mark(let mark): if mark.wall > time { break reading }
        case .entry(let entry): newest = max(newest, entry.index)
        }
      }
    }
    return newest
  }

  private func fetch(_ folder: String, _ file: BackupFile, to path: String, _ progress: Progress) throws {
    try target.save("\(folder)/\(file.name)", to: path) { received in
      if file.isSnapshot {
        progress.show(at: invocation.loop.clock) { "\(sizeText(received)) of the snapshot" }
      }
    }
  }
}

extension BackupTarget {
  /// Copies a file to the local disk. `received` gets the bytes so far.
  func save(_ path: String, to local: String, _ received: (Int64) -> Void = { _ in }) throws {
    let copy = try SystemDisk().open(local, .create)
    defer { copy.close() }
    try copy.truncate(to: 0)
    var offset = 0
    try read(path) { piece throws(BackupError) in
      do throws(DiskError) { try copy.write(piece, at: offset) } catch { throw BackupError("\(error)") }
      offset += piece.count
      received(Int64(offset))
    }
  }
}
