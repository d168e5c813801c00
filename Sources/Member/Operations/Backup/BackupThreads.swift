import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdTimes
import EtcdWire
import Glibc
import Synchronization

/// The threads behind a member's backups. One writes applied entries to the member's own disk, so they are safe however slow the target is. One
/// copies files to the target. One removes and merges old files, which may take minutes and must not delay new ones.
package final class BackupThreads: Sendable {
  package typealias Checkpoint = (file: BackupCheckpoint, hash: BackupCheckpoint.KeysHash?)

  private enum WriteTask: Sendable {
    case add(BackupBatch)
    case close(wall: Int64?, proof: CommitTimes.Point?)
    case skip(through: UInt64)
    case beginTimeline(after: UInt64)
    /// Closes the file too, which is copied before the snapshot.
    case snapshot(BackupFile, any FrozenView, V2TreeCopy)
    /// Passes through this thread to stay behind the entries before it.
    case checkpoint(Checkpoint)
  }

  struct CleanTask: Sendable {
    var spool: String
    var chain: String
  }

  package enum Report: Sendable {
    case copied(BackupProgress)
    case savedSnapshot(BackupFile, BackupProgress)
    case failed(BackupError, Work)
  }
  package enum Work: Sendable { case writing, copying, snapshot }

  package struct Settings: Sendable {
    /// `DATA/member/backup`.
    var spool: String
    /// Of this member in the target.
    var folder: String
    var metadata: WALMetadata
    /// The last entry that was in the log at the start.
    var replayedThrough: UInt64
    /// Between two snapshots.
    var interval: TimeSpan
    /// How long every moment can be restored. Zero: for ever.
    var retention: TimeSpan
    var target: BackupLocation
    var keys: BackupKeyFile?

    package init(
      spool: String, folder: String, metadata: WALMetadata, replayedThrough: UInt64, interval: TimeSpan,
      retention: TimeSpan, target: BackupLocation, keys: BackupKeyFile?
    ) {
      (self.spool, self.folder, self.metadata, self.replayedThrough) = (
        spool, folder, metadata, replayedThrough
      )
      (self.interval, self.retention, self.target, self.keys) = (interval, retention, target, keys)
    }
  }

  private let settings: Settings
  private let log: Log
  /// From the first two threads. The loop looks ten times a second.
  package let reports: Mailbox<Report> = Mailbox()
  private let writes = Mailbox<WriteTask>()
  private let copies = Mailbox<UploadLoop.Task>()
  private let cleanups: Mailbox<CleanTask> = Mailbox()
  /// The sum of `queuedBytes(of:)` for the batches that are not written yet.
  private let queued = Atomic(0)
  private let stopFlag = AtomicFlag()
  private let isCopied = AtomicFlag()
  private let activity: TargetActivity = TargetActivity()
  private let prepare: @Sendable (inout BackupBatch) -> Void

  /// - Parameter prepare: runs on the thread of the spool, before a batch is written.
  package init(_ settings: Settings, log: Log, prepare: @escaping @Sendable (inout BackupBatch) -> Void) {
    self.prepare = prepare
    self.settings = settings
    self.log = log
  }

  /// Returns the thread that writes. It ends after `stop`.
  package func start() -> Thread {
    _ = Thread(name: "etcd-upload") { [self] in copyAll() }
    _ = Thread(name: "etcd-cleanup", givesWay: true) { [self] in cleanAll() }
    return Thread(name: "etcd-backup") { [self] in writeAll() }
  }

  // MARK: Called on the loop

  /// How long the target has kept the uploader waiting without any progress.
  package var silence: TimeSpan { activity.silence }

  package func add(_ checkpoint: Checkpoint) { writes.post(.checkpoint(checkpoint)) }

  /// False if the batch was dropped, because too much is waiting for the disk.
  package func add(_ batch: BackupBatch) -> Bool {
    guard queued.load(ordering: .relaxed) <= Limits.Backup.queuedBytes else { return false }
    queued.add(queuedBytes(of: batch), ordering: .relaxed)
    writes.post(.add(batch))
    return true
  }

  /// A start replays the WAL much faster than the spool's thread takes the entries, and only the last few are missing in the spool. They
  /// must not be dropped. The replayed entries are in memory anyway, so they do not count.
  private func queuedBytes(of batch: BackupBatch) -> Int {
    batch.entries.last?.index ?? 0 <= settings.replayedThrough ? 0 : batch.bytes
  }

  /// - Parameters:
  ///   - wall: the present time, if the member is current.
  ///   - proof: the last one that it was current.
  package func close(wall: Int64?, proof: CommitTimes.Point?) { writes.post(.close(wall: wall, proof: proof)) }
  /// The member will never apply the entries up to this one.
  package func skip(through index: UInt64) { writes.post(.skip(through: index)) }
  package func beginTimeline(after index: UInt64) { writes.post(.beginTimeline(after: index)) }
  package func identify(_ history: History?) { copies.post(.identify(history)) }
  package func copyEntries() { copies.post(.entries) }
  package func save(_ file: BackupFile, _ view: any FrozenView, _ v2: V2TreeCopy) {
    writes.post(.snapshot(file, view, v2))
  }

  /// Writes what waits, and gives the target a moment to take it. What it does not take is copied after the next start.
  ///
  /// - Parameter isReachable: otherwise nothing is waited for.
  package func stop(_ writer: Thread, isReachable: Bool) {
    writes.close()
    writer.join()
    copies.close()
    let end = System.now.nanoseconds + (isReachable ? Limits.Backup.stopTime.nanoseconds : 0)
    while !isCopied.isRaised, System.now.nanoseconds < end { System.sleep(for: .milliseconds(5)) }
    stopFlag.raise()
    cleanups.close()
    settings.target.close()
  }

  // MARK: The thread of the spool

  private func writeAll() {
    var spool: BackupSpool?
    while let tasks = writes.waitForAll() {
      for task in tasks {
        do {
          let spool = try spool ?? opened(&spool)
          switch task {
          case .add(var batch):
            prepare(&batch)
            try spool.add(batch)
          case .skip(let index): spool.noteGap(through: index)
          case .beginTimeline(let index): spool.beginTimeline(after: index)
          case .close(let wall, let proof):
            if let proof { spool.noteCurrent(proof) }
            _ = try spool.close(at: wall)
            copies.post(.entries)
          case .snapshot: _ = try spool.close()
          case .checkpoint(let checkpoint):
            spool.noteCurrent(checkpoint.file.proof)
            copies.post(.checkpoint(checkpoint))
          }
        } catch { reports.post(.failed(BackupError("entries are missing in the backups: \(error)"), .writing)) }
        // Also if the file could not be closed: a snapshot needs no entries before it.
        if case .snapshot(let file, let view, let v2) = task { copies.post(.snapshot(file, view, v2)) }
        if case .add(let batch) = task { queued.subtract(queuedBytes(of: batch), ordering: .relaxed) }
      }
    }
  }

  private func opened(_ spool: inout BackupSpool?) throws -> BackupSpool {
    let new = try BackupSpool(
      localDisk.value, in: settings.spool, metadata: settings.metadata, now: System.wallNanoseconds, log: log)
    spool = new
    copies.post(.begin(new.directory, inherited: new.last))
    return new
  }

  // MARK: The thread of the target

  private func copyAll() {
    defer { isCopied.raise() }
    UploadLoop(tasks: copies, reports: reports, cleanups: cleanups, stop: stopFlag, open: openUploader).run()
  }

  private func openUploader(_ spool: String, inherited: UInt64) throws(BackupError) -> BackupUploader {
    let target: any BackupTarget = try settings.target.open(keys: settings.keys, stop: stopFlag)
    return BackupUploader(
      ObservedTarget(target, activity, observesSnapshots: settings.target.isDirectory),
      interval: settings.interval, localDisk.value, spool: spool,
      folder: settings.folder, inherited: inherited, keys: settings.keys, log: log, stop: stopFlag)
  }

  // MARK: The thread of old files

  private func cleanAll() {
    var cleaner: BackupCleaner?
    // The newest request does the work of the others too.
    while let task: CleanTask = cleanups.waitForAll()?.last, !stopFlag.isRaised {
      // The uploader has opened the same target, and would have reported an error.
      if cleaner == nil,
        let target: any BackupTarget = try? settings.target.open(keys: settings.keys, stop: stopFlag)
      {
        cleaner = BackupCleaner(
          target, localDisk.value, spool: task.spool, metadata: settings.metadata, log: log, stop: stopFlag)
      }
      let now: BackupTime = .current
      let oldest: BackupTime? = settings.retention > .zero ? now - settings.retention : nil
      cleaner?.clean(task.chain, keepingSince: oldest, now: now)
    }
  }
}
