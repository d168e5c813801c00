import Backup
import Base
import Config
import Event
import Interfaces
import Platform
import Recovery
import Replica
import StateMachine
import Storage
import Wire

/// The backups that this member makes by itself, with `--backup-dir`. Gathers applied entries on the loop, requests snapshots when
/// they are due, and knows how the backups stand.
final class Backups {
  private let driver: ReplicaDriver
  private let threads: BackupThreads
  private let loop: EventLoop
  private let log: Log
  private let history: HistoryKeeper
  /// What the threads were told. Nil: nothing yet.
  private var identity: History??
  private var writer: Thread?
  private var timer: Timer?

  /// Entries that were applied since the last batch.
  private var batch = BackupBatch()
  private var isBehindGap = true
  /// When the present file got its first entries.
  private var openSince: Instant?

  private(set) var status = BackupStatus()
  private var isCapturing = false
  private var retryAt: Instant?
  private var nextNotice = Instant(nanoseconds: 0)

  /// - Parameter replayedThrough: the last entry that was in the log at the start.
  init?(_ member: MemberContext, _ driver: ReplicaDriver, replayedThrough: UInt64) {
    let settings: Settings = member.settings
    let wanted = settings.backup
    if wanted.target.isEmpty { return nil }
    self.driver = driver
    loop = member.loop
    log = member.log.named("backup")
    let location: BackupLocation
    do throws(BackupError) {
      location = try BackupLocation(
        wanted.target, endpoint: wanted.endpoint, region: wanted.region,
        credentialsFile: wanted.credentialsFile, addressing: wanted.addressing
      )
    } catch {
      log(.critical, "no backups are made: \(error)")
      return nil
    }
    history = member.history
    status.startedWall = loop.wallNanoseconds
    threads = BackupThreads(
      .init(
        spool: DataDirectory(settings.dataDirectory).member + "/backup",
        folder: BackupChain.folder(cluster: driver.clusterID, member: settings.name),
        metadata: WALMetadata(nodeID: driver.id.rawValue, clusterID: driver.clusterID.rawValue),
        replayedThrough: replayedThrough, passwordCost: settings.bcryptCost,
        interval: wanted.interval, retention: wanted.retention,
        target: location),
      log: log)
  }

  func start() {
    writer = threads.start()
    // Opens the files of earlier runs, and looks what the target has.
    threads.close(wall: nil)
    timer = Timer(loop, every: Limits.Backup.batchTime) { [unowned self] in step() }
  }

  func stop() {
    timer = nil
    identify()
    pass()
    threads.close(wall: currentWall)
    if let writer { threads.stop(writer, isReachable: status.failure == nil) }
    writer = nil
  }

  /// Tells the threads the member's history, or that it is unknown. A new timeline copies nothing until it has its identity: after a forced
  /// start, its entries must not reach the folder of the parent.
  private func identify() {
    guard !history.isPending, identity != .some(history.current) else { return }
    identity = .some(history.current)
    threads.identify(history.current)
  }

  // MARK: Entries

  func applied(_ entry: Entry) { batch.add(entry) }

  /// The entries since the last call were applied together: no client has seen one without the others.
  func finishedApplying() {
    let revision = driver.replica.stateMachine.store.currentRevision
    batch.groups.append(
      .init(end: batch.entries.count, mark: AppliedMark(wall: loop.wallNanoseconds, revision: revision)))
    if batch.bytes >= Limits.Backup.batchBytes { pass() }
  }

  func leaderChanged() {
    guard driver.leaderID == 0 else { return }
    pass()
    isBehindGap = true
  }

  /// While there is no leader, others may go on without this member.
  private var currentWall: Int64? { driver.leaderID == 0 ? nil : loop.wallNanoseconds }

  private func pass() {
    guard !batch.isEmpty else { return }
    var full: BackupBatch = exchange(&batch, with: BackupBatch())
    if threads.queuedBytes > Limits.Backup.queuedBytes {
      isBehindGap = true
      return
    }
    full.followsGap = isBehindGap
    if driver.leaderID != 0 { isBehindGap = false }
    threads.add(full)
    if openSince == nil { openSince = loop.now }
  }

  private func step() {
    for report in threads.reports.takeAll() { received(report) }
    pass()
    let now = loop.now
    identify()
    if let since = openSince, now - since >= Limits.Backup.entriesTime {
      openSince = nil
      threads.close(wall: currentWall)
    }
    if let time = retryAt, now >= time {
      retryAt = nil
      threads.copyEntries()
    }
    if status.progress.needsSnapshot, retryAt == nil { capture() }
  }

  // MARK: Snapshots

  private func capture() {
    guard !isCapturing, driver.leaderID != 0, driver.appliedIndex > 0 else { return }
    isCapturing = true
    driver.captureState { [unowned self] captured in
      // Files of clients' snapshots have no v2 bucket without v2 keys. Here it also holds the members, which the entries need.
      let v2 = V2TreeCopy(keyCount: captured.v2KeyCount ?? 0, tree: captured.snapshot.data ?? [])
      let file = BackupFile.snapshot(
        at: captured.snapshot.metadata.index, revision: driver.replica.stateMachine.store.currentRevision,
        taken: BackupTime(roundingUp: loop.wallNanoseconds))
      // With everything before it, so that no moment seems to be missing until the next file comes.
      pass()
      openSince = nil
      threads.save(file, captured.view, v2)
    }
  }

  // MARK: Reports

  private func received(_ report: BackupThreads.Report) {
    switch report {
    case .copied(let progress): succeeded(progress)
    case .savedSnapshot(let progress):
      isCapturing = false
      succeeded(progress)
    case .failed(let error, let work):
      if work == .snapshot { isCapturing = false }
      if work != .writing { retryAt = loop.now + Limits.Backup.retryTime }
      failed(error)
    }
  }

  private func succeeded(_ progress: BackupProgress) {
    if status.failure != nil {
      log(.info, "the backups go on, and have everything up to \(progress.through.text)")
    }
    status.failure = nil
    status.progress = progress
  }

  private func failed(_ error: BackupError) {
    status.failures += 1
    // While a target is away, its error comes every few seconds.
    if status.failure == nil || status.failure != error && loop.now >= nextNotice {
      log(.error, "\(error.description); the member tries again")
      nextNotice = loop.now + Limits.Backup.noticeTime
    }
    status.failure = error
  }
}

/// How the backups stand, for metrics.
struct BackupStatus {
  /// Wall time in nanoseconds; 0 without backups.
  var startedWall: Int64 = 0
  var progress = BackupProgress()
  /// The last failure, if nothing succeeded since.
  var failure: BackupError?
  var failures: UInt64 = 0

  /// Unix time up to which everything can be restored. Until the first backup it is the start of the member, so that an alert notices
  /// when none comes.
  func lastGoodTime(applied: UInt64, now: Int64) -> Double {
    if startedWall == 0 { return 0 }
    if progress.last > 0, progress.last >= applied { return Double(now) / 1e9 }
    return Double(max(progress.through.nanoseconds, startedWall)) / 1e9
  }
}
