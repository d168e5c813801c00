import Backup
import Base
import StateMachine
import Storage

extension BackupReplay {
  /// Fetches the files of a plan one by one, and replays them up to the moment.
  ///
  /// - Parameters:
  ///   - scratch: an empty directory.
  ///   - searched: the range whose newest deletion `search` finds.
  ///   - report: gets the progress, and may end the work by throwing.
  static func run(
    _ plan: RestorePlan, until moment: RestoreMoment, from target: any BackupTarget, in scratch: String,
    searched: KeyRange? = nil, report: (String) throws -> Void
  ) throws -> BackupReplay {
    let reader: BackupReader = BackupReader(target)
    let snapshot: String = scratch + "/snapshot.db"
    _ = try reader.fetch(plan.snapshot, in: plan.path, to: snapshot) {
      try report("\(sizeText($0)) of the snapshot")
    }
    let replay: BackupReplay = try BackupReplay(snapshot, in: scratch, until: moment, through: plan.witnessed)
    replay.search = searched.map { DeletionScan($0, in: replay.store) }
    for (number, file) in plan.entries.enumerated() where !replay.isFinished {
      try report("replaying file \(number + 1) of \(plan.entries.count)")
      let local: String = scratch + "/" + file.name
      guard let found: BackupFile = try reader.fetch(file, in: plan.path, to: local) else { continue }
      try replay.apply(local, found)
      try SystemDisk().remove(local)
    }
    return replay
  }
}
