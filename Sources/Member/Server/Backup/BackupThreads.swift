import Backup
import Base
import CShim
import Glibc
import Platform
import Storage
import Synchronization
import Wire

/// The two threads behind `Backups`: one writes applied entries to the member's own disk, the other copies files to the target. So the
/// entries are safe however slow the target is.
final class BackupThreads: Sendable {
  enum WriteTask: Sendable {
    case add(BackupBatch)
    /// The member knew the state of its cluster until this time. Nil: it has no leader.
    case close(wall: Int64?)
    /// Closes the file too, which is copied before the snapshot.
    case snapshot(BackupFile, any FrozenView, V2TreeCopy)
  }

  private enum CopyTask: Sendable {
    /// The directory of the spool.
    case begin(String)
    case entries
    case snapshot(BackupFile, any FrozenView, V2TreeCopy)
  }

  enum Report: Sendable {
    case copied(BackupProgress)
    case savedSnapshot(BackupProgress)
    case failed(BackupError, Work)
  }
  enum Work: Sendable { case writing, copying, snapshot }

  struct Settings: Sendable {
    /// `DATA/member/backup`.
    var spool: String
    /// Of this member in the target.
    var folder: String
    var metadata: WALMetadata
    /// The last entry that was in the log at the start.
    var replayedThrough: UInt64
    /// `--bcrypt-cost`.
    var passwordCost: Int
    var options: BackupUploader.Options
    var target: BackupLocation
  }

  private let settings: Settings
  private let log: Log
  /// From either thread. The loop looks ten times a second.
  let reports: Mailbox<Report> = Mailbox()
  private let writes = Mailbox<WriteTask>()
  private let copies = Mailbox<CopyTask>()
  /// Bytes of entries that are not written yet.
  private let queued = Atomic(0)
  private let stopFlag = AtomicFlag()
  private let isCopied = AtomicFlag()

  init(_ settings: Settings, log: Log) {
    self.settings = settings
    self.log = log
  }

  /// Returns the thread that writes. It ends after `stop`.
  func start() -> Thread {
    _ = Thread(name: "etcd-upload") { [self] in copyAll() }
    return Thread(name: "etcd-backup") { [self] in writeAll() }
  }

  // MARK: Called on the loop

  var queuedBytes: Int { queued.load(ordering: .relaxed) }

  func add(_ batch: BackupBatch) {
    queued.add(batch.bytes, ordering: .relaxed)
    writes.post(.add(batch))
  }

  func close(wall: Int64?) { writes.post(.close(wall: wall)) }
  func copyEntries() { copies.post(.entries) }
  func save(_ file: BackupFile, _ view: any FrozenView, _ v2: V2TreeCopy) {
    writes.post(.snapshot(file, view, v2))
  }

  /// Writes what waits, and gives the target a moment to take it. What it does not take is copied after the next start.
  ///
  /// - Parameter isReachable: otherwise nothing is waited for.
  func stop(_ writer: Thread, isReachable: Bool) {
    writes.close()
    writer.join()
    copies.close()
    let end = cshim_monotonic_now() + (isReachable ? Limits.Backup.stopTime.nanoseconds : 0)
    while !isCopied.isRaised, cshim_monotonic_now() < end { usleep(5_000) }
    stopFlag.raise()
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
            ClearPasswords.hash(in: &batch, cost: settings.passwordCost)
            try spool.add(batch)
          case .close(let wall):
            _ = try spool.close(at: wall)
            copies.post(.entries)
          case .snapshot: _ = try spool.close()
          }
        } catch { reports.post(.failed(BackupError("entries are missing in the backups: \(error)"), .writing)) }
        // Also if the file could not be closed: a snapshot needs no entries before it.
        if case .snapshot(let file, let view, let v2) = task { copies.post(.snapshot(file, view, v2)) }
        if case .add(let batch) = task { queued.subtract(batch.bytes, ordering: .relaxed) }
      }
    }
  }

  private func opened(_ spool: inout BackupSpool?) throws -> BackupSpool {
    let new = try BackupSpool(
      SystemDisk(), in: settings.spool, metadata: settings.metadata, replayedThrough: settings.replayedThrough,
      now: cshim_realtime_now())
    spool = new
    copies.post(.begin(new.directory))
    return new
  }

  // MARK: The thread of the target

  private func copyAll() {
    defer { isCopied.raise() }
    var uploader: BackupUploader?
    while let tasks = copies.waitForAll() {
      var hasEntries = false
      for task in tasks {
        switch task {
        case .begin(let spool): uploader = opened(spool)
        case .entries: hasEntries = true
        case .snapshot(let file, let view, let v2):
          copyEntries(with: uploader)
          perform(.snapshot, uploader) { (uploader) throws(BackupError) in
            .savedSnapshot(try uploader.save(file, view, v2: v2, now: now))
          }
        }
      }
      // One pass takes everything, however many requests there are for it.
      if hasEntries { copyEntries(with: uploader) }
    }
  }

  private func copyEntries(with uploader: BackupUploader?) {
    perform(.copying, uploader) { uploader throws(BackupError) in .copied(try uploader.copyEntries(now: now)) }
  }

  private var now: BackupTime { BackupTime(roundingUp: cshim_realtime_now()) }

  private func opened(_ spool: String) -> BackupUploader? {
    do throws(BackupError) {
      return BackupUploader(
        try settings.target.open(stop: stopFlag), settings.options, SystemDisk(), spool: spool,
        folder: settings.folder, log: log, stop: stopFlag)
    } catch {
      reports.post(.failed(error, .copying))
      return nil
    }
  }

  private func perform(
    _ work: Work, _ uploader: BackupUploader?, _ body: (BackupUploader) throws(BackupError) -> Report
  ) {
    guard let uploader, !stopFlag.isRaised else { return }
    do throws(BackupError) { reports.post(try body(uploader)) } catch { reports.post(.failed(error, work)) }
  }
}
