import EtcdBackend
import EtcdBackup
import EtcdBase
import EtcdCLI
import EtcdDisk
import EtcdMVCC
import EtcdStoreFiles

extension BackupReplay {
  /// A file that cannot be fetched, or is not what its name says.
  private struct UnusableFile: Error {
    var folder: String
    var file: BackupFile
    var reason: String
    var lacksKey: Bool
  }

  /// Replays a timeline up to the moment. After an unusable file it warns, and starts again with other files.
  ///
  /// - Parameters:
  ///   - scratch: an empty directory.
  ///   - searched: the changes that `search` reports.
  ///   - onState: gets the folder of the snapshot, the last applied entry and the store: at the start, and after each entry.
  ///   - report: gets the progress, and may end the work by throwing.
  static func run(
    _ moment: RestoreMoment, of timeline: BackupTimeline, from target: any BackupTarget, in scratch: String,
    searched: ChangeScan.Query? = nil, onState: ((String, UInt64, Store) -> Void)? = nil,
    report: (String) throws -> Void
  ) throws -> (BackupReplay, RestorePlan) {
    var planner: RestorePlanner = try RestorePlanner(
      moment, in: timeline, BackupReader(target), scratch: scratch)
    for text in planner.plan.disagreements { Output.errorLine("Warning: the backups disagree: \(text)") }
    for text in planner.warnings { Output.errorLine("Warning: \(text)") }
    let directory: String = scratch + "/replay"
    while true {
      try SystemDisk().removeTree(directory)
      try SystemDisk().makeDirectories(directory)
      do {
        let reader: BackupReader = BackupReader(target)
        let replay: BackupReplay = try open(
          planner.plan, timeline.label, until: planner.moment, reader, in: directory, report)
        replay.search = searched.map { ChangeScan($0, in: replay.store) }
        if let onState {
          replay.onEntry = { [folder = planner.plan.path] in onState(folder, $0, $1) }
          onState(planner.plan.path, planner.plan.snapshot.last, replay.store)
        }
        try replay.applyEntries(of: planner.plan, reader, in: directory, report)
        var plan: RestorePlan = planner.plan
        plan.rivals = planner.rivals(at: replay.last)
        return (replay, plan)
      } catch let unusable as UnusableFile {
        // An interruption ends a transfer too.
        try report("")
        let path: String = "\(target.text)/\(unusable.folder)/\(unusable.file.name)"
        let fault: String = "\(path) cannot be used: \(unusable.reason)"
        // Every other snapshot would fail in the same way.
        if unusable.lacksKey, unusable.file.isSnapshot, Set(timeline.chains.map(\.keyID)).count == 1 {
          throw BackupError(fault, kind: .key)
        }
        let loss: String? = try planner.avoid(unusable.file, in: unusable.folder, fault: fault)
        Output.errorLine(
          "Warning: \(fault). Falling back to \(planner.plan.path)/\(planner.plan.snapshot.name)")
        if let loss { Output.errorLine("Warning: \(loss)") }
      }
    }
  }

  private static func open(
    _ plan: RestorePlan, _ label: BackupLabel?, until moment: RestoreMoment, _ reader: BackupReader,
    in directory: String, _ report: (String) throws -> Void
  ) throws -> BackupReplay {
    let local: String = directory + "/snapshot.db"
    let (file, v2): (SnapshotFile, V2TreeCopy) = try using(plan.snapshot, in: plan.path) {
      _ = try reader.fetch(plan.snapshot, in: plan.path, to: local) {
        try report("\(sizeText($0)) of the snapshot")
      }
      let file: SnapshotFile = try SnapshotFile(path: local)
      try file.checkDigest()
      try file.check(is: plan.snapshot, label: label)
      guard let v2: V2TreeCopy = try file.v2Tree() else {
        throw BackupError("it is no snapshot of --backup-dir: restore it by its file name, without --from")
      }
      return (file, v2)
    }
    // The replay has its own copy of the store.
    defer { try? SystemDisk().remove(local) }
    return try BackupReplay(file, v2, in: directory, until: moment)
  }

  /// Fetches the files one by one. Closes the store after an error.
  private func applyEntries(
    of plan: RestorePlan, _ reader: BackupReader, in directory: String, _ report: (String) throws -> Void
  ) throws {
    let steps: [(folder: String, file: BackupFile)] = plan.entries.map { (plan.path, $0) } + plan.borrowed
    do {
      for (number, step) in steps.enumerated() where !isFinished {
        try report("replaying file \(number + 1) of \(steps.count)")
        let local: String = directory + "/" + step.file.name
        try Self.using(step.file, in: step.folder) {
          guard let found: BackupFile = try reader.fetch(step.file, in: step.folder, to: local) else { return }
          try apply(local, found)
          try SystemDisk().remove(local)
        }
      }
    } catch {
      close()
      throw error
    }
  }

  /// Attributes the errors of `body` to a file of the backups. Those of the local disk would recur with any other file.
  private static func using<Value>(_ file: BackupFile, in folder: String, _ body: () throws -> Value) throws
    -> Value
  {
    do { return try body() } catch  where isLocalDiskFault(error) { throw error } catch {
      throw UnusableFile(
        folder: folder, file: file, reason: "\(error)", lacksKey: (error as? BackupError)?.kind == .key)
    }
  }
}

/// True if the error is about the tool's temporary files, and so says nothing about the backups. A target throws only `BackupError`.
func isLocalDiskFault(_ error: any Error) -> Bool {
  switch error {
  case is DiskError, SnapshotError.failed: true
  case let error as BackendError: error.isOutOfSpace
  default: false
  }
}

extension SnapshotFile {
  /// Throws if the snapshot is not the one that its name says, or lies in the folder of another history.
  func check(is file: BackupFile, label: BackupLabel?) throws {
    if let label, let history, BackupLabel(history) != label {
      throw BackupError("it has the history \(history.name), but its folder has \(label.text)")
    }
    let index: UInt64 = try consistentIndex()
    if index != file.last {
      throw BackupError("it has the state after entry \(index), but its name says \(file.last)")
    }
  }
}
