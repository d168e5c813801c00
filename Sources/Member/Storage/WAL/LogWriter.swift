import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWire

/// Work for the thread that owns the log.
package enum DiskTask: Sendable {
  /// One write of Raft's: a received snapshot, if there is one, then entries, then the hard state.
  case write(batch: UInt64, entries: [Entry], state: HardState?, mustSync: Bool, snapshot: RaftSnapshot? = nil)
  /// A raft snapshot of our own: its file, then its record in the log. Older log files may be removed then.
  case snapshot(RaftSnapshot)
  /// Removes files of the log and snapshots beyond these numbers; 0 keeps all.
  case purge(logs: Int, snapshots: Int)
  /// Begins the log's next file. A start does not read the earlier ones once there is a later snapshot.
  case beginFile
  /// Gives the space of the log's next file to others.
  case giveUpNextFile
  /// Reports anew whether there is space for the log.
  case checkSpace
  /// Requests a test write. The owner of the `LogWriter` makes it on another thread, so that it delays no entry.
  case probe
}

package enum DiskReport: Sendable {
  /// Everything up to this batch is durable. `taskCount` tasks were written at once.
  case written(batch: UInt64, taskCount: Int, work: WALWork)
  case snapshotSaved(index: UInt64, took: TimeSpan)
  /// There was no space for it. The log keeps its entries.
  case snapshotLeftOut(index: UInt64, reason: String)
  case logSpace(LogSpace)
  /// An fsync has completed that no other report covers. See `SyncProgress`.
  case progressed
  /// The test write beside the WAL has succeeded, and the one on the store's own volume has begun.
  case probingStore
  case probed(failure: String?)
  /// The disk failed. Nothing on it can be trusted any more, so the member must stop.
  case failed(String)
}

/// The space that the log has.
package enum LogSpace: Sendable {
  case enough
  /// The rest should be kept for deletions.
  case short
  /// Entries wait to be written.
  case full
}

/// Carries out disk tasks, on the thread that owns the log. All tasks that wait become one write and one sync.
package final class LogWriter {
  private let wal: WAL
  private let snapshots: SnapStore
  private let disk: any Disk
  private let log: Log
  private let waitForSpace: () -> Bool
  private let report: (DiskReport) -> Void
  private let runAside: (@escaping () -> Void) -> Void
  private var reportedSpace = LogSpace.enough

  /// - Parameters:
  ///   - waitForSpace: called while the disk is full; returns false to give up.
  ///   - report: called for each task, or for each group of writes.
  ///   - runAside: gets work that writes should not wait for, and that any thread may do. It must end before `close`.
  package init(
    wal: WAL, snapshots: SnapStore, disk: any Disk, log: Log, waitForSpace: @escaping () -> Bool,
    report: @escaping (DiskReport) -> Void, runAside: @escaping (@escaping () -> Void) -> Void = { $0() }
  ) {
    self.wal = wal
    self.snapshots = snapshots
    self.disk = disk
    self.log = log
    self.waitForSpace = waitForSpace
    self.report = report
    self.runAside = runAside
  }

  /// Returns false once the disk has failed.
  package func perform(_ tasks: [DiskTask]) -> Bool {
    var gathered = Gathered()
    do {
      for task in tasks {
        if case .write(let batch, let entries, let state, let mustSync, let snapshot) = task {
          if let snapshot {
            try flush(&gathered)
            _ = try whenThereIsSpace { try snapshots.save(snapshot) }
            try note(snapshot)
          }
          try wal.add(entries, state: state)
          gathered.add(batch, mustSync: mustSync)
          continue
        }
        try flush(&gathered)
        try performOther(task)
      }
      try flush(&gathered)
    } catch {
      report(.failed("\(error)"))
      return false
    }
    wal.prepareNextFile()
    reportSpace(wal.isShortOfSpace(wasShort: reportedSpace == .short) ? .short : .enough)
    return true
  }

  package enum AtOnce {
    case written(batch: UInt64, WALWork)
    /// Nothing was done: the task may take longer than one write and one sync.
    case unsuitable
    /// The write failed, and the log has kept its records. The next write task writes them or reports the failure.
    case kept(batch: UInt64)
  }

  /// Writes and syncs one task, for a caller that cannot wait for more than that.
  package func writeAtOnce(_ task: DiskTask) -> AtOnce {
    guard case .write(let batch, let entries, let state, let mustSync, nil) = task, reportedSpace == .enough,
      wal.hasSpaceAtOnce(for: entries)
    else { return .unsuitable }
    do throws(WALError) {
      try wal.add(entries, state: state)
      return .written(batch: batch, try wal.flush(mustSync: mustSync))
    } catch {
      log(.error, "cannot write to the log: \(error)")
      return .kept(batch: batch)
    }
  }

  package func close() {
    do { try wal.close() } catch { log(.error, "failed to close the log: \(error)") }
  }

  /// Write tasks that are not flushed yet.
  private struct Gathered {
    var batch: UInt64 = 0
    var taskCount = 0
    var mustSync = false

    mutating func add(_ batch: UInt64, mustSync: Bool) {
      self.batch = batch
      taskCount += 1
      self.mustSync = self.mustSync || mustSync
    }
  }

  private func flush(_ gathered: inout Gathered) throws {
    if gathered.taskCount == 0 { return }
    let work = try whenThereIsSpace { try wal.flush(mustSync: gathered.mustSync) }
    if work.slowestSync > .seconds(1) {
      log(.warning, "sync duration of \(work.slowestSync.seconds)s, expected less than 1s")
      log(
        matched: ZapLine(
          .warning, "slow fdatasync", LogField("took", work.slowestSync),
          LogField("expected-duration", TimeSpan.seconds(1))))
    }
    report(.written(batch: gathered.batch, taskCount: gathered.taskCount, work: work))
    gathered = Gathered()
  }

  private func performOther(_ task: DiskTask) throws {
    switch task {
    case .write, .probe: break
    case .snapshot(let snapshot): try save(snapshot)
    case .purge(let logs, let kept):
      // Removing a file of the log takes 30 ms, and a busy member has dozens.
      runAside { [disk, directory = wal.directory, log] in
        Self.purge(keeping: logs, log) { try WAL.purge(disk, directory: directory, keep: $0, log: log) }
      }
      // Not aside: a snapshot must not replace the one before until the log has its record.
      Self.purge(keeping: kept, log) { try snapshots.purge(keep: $0, needed: wal.snapshotIndex) }
    case .beginFile:
      wal.endsFile = true
      _ = try whenThereIsSpace { try wal.flush() }
    case .giveUpNextFile: _ = wal.giveUpNextFile()
    case .checkSpace: break  // `perform` does it after every task.
    }
  }

  /// A file that cannot be removed now is tried again later. The log itself is not at risk.
  private static func purge(keeping count: Int, _ log: Log, _ remove: (Int) throws -> [String]) {
    do { if count > 0 { _ = try remove(count) } } catch { log(.warning, "failed to purge old files: \(error)") }
  }

  private func save(_ snapshot: RaftSnapshot) throws {
    let began = System.now
    // The file first, then its record in the log: a record without its file would stop the next start.
    do { _ = try snapshots.save(snapshot) } catch {
      guard Self.isNoSpace(error) else { throw error }
      return report(.snapshotLeftOut(index: snapshot.metadata.index, reason: "\(error)"))
    }
    try note(snapshot)
    let took = System.now - began
    report(.snapshotSaved(index: snapshot.metadata.index, took: took))
  }

  private func note(_ snapshot: RaftSnapshot) throws {
    wal.add(WALSnapshot(index: snapshot.metadata.index, term: snapshot.metadata.term))
    _ = try whenThereIsSpace { try wal.flush(mustSync: true) }
    wal.releaseFiles(before: snapshot.metadata.index)
  }

  // MARK: A full disk

  /// The operator has to make space. What waits here was not acknowledged, and is written as soon as there is space. Meanwhile
  /// the member serves reads.
  private func whenThereIsSpace<Result>(_ write: () throws -> Result) throws -> Result {
    while true {
      do { return try write() } catch {
        guard Self.isNoSpace(error) else { throw error }
        if wal.giveUpNextFile() { continue }
        if reportedSpace != .full { log(.error, "the log waits for disk space: \(error)") }
        reportSpace(.full)
        if !waitForSpace() { throw error }
      }
    }
  }

  private static func isNoSpace(_ error: any Error) -> Bool {
    switch error {
    case let error as WALError: error.isNoSpace
    case SnapError.disk(let error): error.isNoSpace
    default: false
    }
  }

  private func reportSpace(_ space: LogSpace) {
    if space == reportedSpace { return }
    reportedSpace = space
    report(.logSpace(space))
  }
}
