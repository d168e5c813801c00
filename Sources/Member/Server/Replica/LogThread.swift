import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL
import Glibc

/// The thread that owns the write-ahead log and the raft snapshots. While it syncs, the loop gathers the next writes.
///
/// While the thread has nothing to do, the loop may write itself (`writeAtOnce`).
final class LogThread {
  let end: WALEnd
  private let writer: TransferBox<LogWriter>
  /// Tasks that the thread has not finished. While there are any, only the thread uses the writer.
  private let unfinished = AtomicCount()
  private let tasks = Mailbox<DiskTask>()
  private var thread: Thread?
  private let stopFlag = AtomicFlag()

  /// - Parameter report: called on the log's thread.
  init(
    wal: WAL, snapshots: SnapStore, disk: any Disk, log: Log, report: @escaping @Sendable (DiskReport) -> Void
  ) {
    let waitForSpace = { [stopFlag] in
      System.sleep(for: Limits.Store.fullDiskRetryInterval)
      return !stopFlag.isRaised
    }
    let purges: TransferBox<PurgeThread> = TransferBox(PurgeThread())
    let files: TransferBox<WALFileCheck> = TransferBox(WALFileCheck(directory: wal.directory))
    let syncs = TransferBox(SyncProgress { report(.progressed) })
    let reportWithFiles: (DiskReport) -> Void = {
      if case .written = $0 { syncs.value.wasReported() }
      if case .snapshotSaved(let index, _) = $0 { files.value.snapshotSaved(index: index) }
      report($0)
    }
    let writer = TransferBox(
      LogWriter(
        wal: wal, snapshots: snapshots, disk: disk, log: log, waitForSpace: waitForSpace,
        report: reportWithFiles,
        runAside: purges.value.run))
    self.writer = writer
    end = wal.end
    let startProbes = TransferBox {
      ProbeThread(disk, wal: wal.directory, store: snapshots.directory, report: report)
    }
    thread = Thread(name: "etcd-disk") { [tasks, unfinished] in
      var probes: ProbeThread?
      defer { probes?.finish() }
      while let waiting = tasks.waitForAll() {
        let hasChanged: Bool = waiting.contains(where: \.isCheck) && files.value.review()
        if hasChanged || waiting.contains(where: \.isProbe) {
          probes = probes ?? startProbes.value()
          probes?.request(walFault: files.value.fault)
        }
        guard syncs.value.observe({ writer.value.perform(waiting) }) else { return purges.value.finish() }
        unfinished.add(-waiting.count)
      }
      // Only the log's locks keep a purge from the files that are still needed.
      purges.value.finish()
      writer.value.close()
    }
  }

  func post(_ task: DiskTask) {
    unfinished.add(1)
    tasks.post(task)
  }

  /// Writes on the calling thread, which must be the one that posts. Does nothing while the log's thread is at work.
  func writeAtOnce(_ task: DiskTask) -> LogWriter.AtOnce {
    unfinished.value == 0 ? writer.value.writeAtOnce(task) : .unsuitable
  }

  /// Lets the thread finish its tasks, sync and end. Tasks that wait for space on a full disk are given up.
  func stop() {
    stopFlag.raise()
    tasks.close()
    thread?.join()
    thread = nil
  }
}

extension DiskTask {
  fileprivate var isProbe: Bool { if case .probe = self { true } else { false } }

  fileprivate var isCheck: Bool {
    switch self {
    case .probe, .checkSpace: true
    default: false
    }
  }
}

/// Removes old files of the log, one purge at a time. Owned by the log's thread.
private final class PurgeThread {
  private var thread: Thread?

  func run(_ work: @escaping () -> Void) {
    finish()
    thread = Thread(name: "etcd-purge") { [work = TransferBox(work)] in work.value() }
  }

  func finish() { thread.take()?.join() }
}
