import EtcdBackend
import EtcdBase
import EtcdPlatform

/// The thread that drives a `BackupUploader`.
///
/// Writing or verifying the snapshot of a large store takes many minutes. If change files had to wait for that, a disaster would lose
/// minutes of writes instead of seconds. So the loop also handles change files and checkpoints between the pieces of a snapshot.
final class UploadLoop {
  enum Task: Sendable {
    /// The directory of the spool, and its last entry.
    case begin(String, inherited: UInt64)
    /// Nothing is copied before the first of these.
    case identify(History?)
    case entries
    case checkpoint(BackupThreads.Checkpoint)
    case snapshot(BackupFile, any FrozenView, V2TreeCopy)
  }

  typealias Opener = (_ spool: String, _ inherited: UInt64) throws(BackupError) -> BackupUploader

  private let tasks: Mailbox<Task>
  private let reports: Mailbox<BackupThreads.Report>
  private let cleanups: Mailbox<BackupThreads.CleanTask>
  private let stop: AtomicFlag
  private let open: Opener
  private var uploader: BackupUploader?
  /// The outer optional is nil until the first `identify`.
  private var history: History??
  /// Tasks that were taken from the mailbox but not started, oldest first.
  private var queue: [Task] = []
  private var isPassDue: Bool = false
  /// In monotonic time. One is due at the start, because the last process may have exited in the middle of a merge.
  private var nextCleanup: Int64 = 0
  /// The monotonic time before which a snapshot is not interrupted again.
  private var earliestInterruption: Int64 = 0

  init(
    tasks: Mailbox<Task>, reports: Mailbox<BackupThreads.Report>, cleanups: Mailbox<BackupThreads.CleanTask>,
    stop: AtomicFlag, open: @escaping Opener
  ) {
    (self.tasks, self.reports, self.cleanups, self.stop, self.open) = (tasks, reports, cleanups, stop, open)
  }

  /// Returns when the mailbox is closed and all of its tasks are done.
  func run() {
    while let arrived: [Task] = queue.isEmpty ? tasks.waitForAll() : [] {
      queue += arrived
      while !queue.isEmpty { handle(queue.removeFirst()) }
      // One pass copies everything, however many requests there are for it.
      if exchange(&isPassDue, with: false), history != nil { pass() }
    }
  }

  /// Old files are removed only after a check has found the newest state intact.
  private func requestCleanup(after progress: BackupProgress) {
    let now: Int64 = System.now.nanoseconds
    guard now >= nextCleanup, progress.isChecked, progress.problem == nil, let uploader,
      let chain: String = uploader.path
    else { return }
    cleanups.post(BackupThreads.CleanTask(spool: uploader.spool, chain: chain))
    nextCleanup = now + min(uploader.interval, Limits.Backup.cleanupTime).nanoseconds
  }

  private func handle(_ task: Task) {
    switch task {
    case .begin(let spool, let inherited):
      do throws(BackupError) { uploader = try open(spool, inherited) } catch {
        reports.post(.failed(error, .copying))
      }
      uploader?.history = history ?? nil
      uploader?.betweenPieces = { [unowned self] in interruptSnapshot() }
    case .identify(let known):
      (history, isPassDue) = (.some(known), true)
      uploader?.history = known
    case .entries: isPassDue = true
    case .checkpoint(let checkpoint):
      uploader?.add(checkpoint.file, checkpoint.hash)
      isPassDue = true
    case .snapshot(let file, let view, let v2):
      pass()
      perform(.snapshot) { uploader throws(BackupError) in
        let progress: BackupProgress = try uploader.save(file, view, v2: v2, now: .current)
        nextCleanup = 0
        requestCleanup(after: progress)
        return .savedSnapshot(file, progress)
      }
    }
  }

  private func pass() {
    perform(.copying) { uploader throws(BackupError) in
      let progress: BackupProgress = try uploader.pass(now: .current)
      if !progress.needsSnapshot { requestCleanup(after: progress) }
      return .copied(progress)
    }
  }

  /// The snapshot then runs for at least as long as it was interrupted, so that it finishes under any write load.
  private func interruptSnapshot() {
    let began: Int64 = System.now.nanoseconds
    guard began >= earliestInterruption else { return }
    queue += tasks.takeAll()
    // After a change of history, new entries may belong in another folder.
    guard history != nil, !queue.contains(where: \.changesFolder) else { return }
    for task in exchange(&queue, with: []) {
      if case .snapshot = task { queue.append(task) } else { handle(task) }
    }
    guard exchange(&isPassDue, with: false) else { return }
    earliestInterruption = .max
    perform(.copying) { uploader throws(BackupError) in
      try uploader.passBetweenPieces(now: .current).map { .copied($0) }
    }
    let ended: Int64 = System.now.nanoseconds
    earliestInterruption = ended + (ended - began)
  }

  /// Reports the result of `body`.
  private func perform(
    _ work: BackupThreads.Work, _ body: (BackupUploader) throws(BackupError) -> BackupThreads.Report?
  ) {
    guard let uploader, !stop.isRaised else { return }
    do throws(BackupError) {
      if let report: BackupThreads.Report = try body(uploader) { reports.post(report) }
    } catch {
      reports.post(.failed(error, work))
    }
  }
}

extension UploadLoop.Task {
  fileprivate var changesFolder: Bool {
    switch self {
    case .begin, .identify: true
    case .entries, .checkpoint, .snapshot: false
    }
  }
}

extension BackupTime {
  static var current: BackupTime { BackupTime(roundingUp: System.wallNanoseconds) }
}
