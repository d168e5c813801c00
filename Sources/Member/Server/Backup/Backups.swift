import EtcdBackend
import EtcdBackup
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdPlatform
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTimes
import EtcdWAL
import EtcdWire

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
  /// The last proof that the member was current.
  private var proof: CommitTimes.Point?
  /// When the present file got its first entries.
  private var openSince: Instant?

  private(set) var status = BackupStatus()
  private var isCapturing = false
  private var retryAt: Instant?
  /// When the uploader is asked to check the target, unless it reports earlier.
  private var nextCheck: Instant = Instant(nanoseconds: 0)
  private let checkpoints: BackupCheckpoints
  private let recorder: EventRecorder?

  /// - Parameter replayedThrough: the last entry that was in the log at the start.
  init?(
    _ member: MemberContext, _ driver: ReplicaDriver, _ hashes: HashQueue, _ recorder: EventRecorder?,
    keys: BackupKeyFile?, replayedThrough: UInt64
  ) {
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
    self.recorder = recorder
    checkpoints = BackupCheckpoints(member.stateMachine.store, hashes, interval: wanted.interval)
    threads = BackupThreads(
      .init(
        spool: DataDirectory(settings.dataDirectory).member + "/backup",
        folder: BackupChain.folder(cluster: driver.clusterID, member: settings.name),
        metadata: WALMetadata(nodeID: driver.id.rawValue, clusterID: driver.clusterID.rawValue),
        replayedThrough: replayedThrough, interval: wanted.interval, retention: wanted.retention,
        target: location, keys: keys),
      log: log
    ) { [cost = settings.bcryptCost] in ClearPasswords.hash(in: &$0, cost: cost) }
  }

  func start() {
    writer = threads.start()
    if history.isPending, history.record.isBumped { threads.beginTimeline(after: driver.replica.snapshotIndex) }
    // Opens the files of earlier runs, and looks what the target has.
    threads.close(wall: nil, proof: nil)
    timer = Timer(loop, every: Limits.Backup.batchTime) { [unowned self] in step() }
  }

  /// - Parameter isIntact: the store can be trusted, so a last checkpoint is written.
  func stop(isIntact: Bool) {
    timer = nil
    identify()
    pass()
    threads.close(wall: currentWall, proof: proof)
    if isIntact, isSettled {
      checkpoints.hashAtOnce(storeBytes: driver.store.sizeInUseBytes, applied: driver.appliedIndex)
      addCheckpoint()
    }
    if let writer { threads.stop(writer, isReachable: status.isTargetWorking) }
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

  /// A denied request has changed nothing. It is saved as an empty entry, so that a replay need not reach the same verdict.
  func applied(_ applied: AppliedEntry) {
    guard case .failed(.permissionDenied) = applied.applied.result else { return batch.add(applied.entry) }
    batch.add(Entry(term: applied.entry.term, index: applied.entry.index))
  }

  /// The entries since the last call were applied together: no client has seen one without the others.
  func finishedApplying() {
    guard batch.entries.count > batch.groups.last?.end ?? 0 else { return }
    let revision = driver.replica.stateMachine.store.currentRevision
    batch.groups.append(
      .init(
        end: batch.entries.count, mark: AppliedMark(wall: loop.wallNanoseconds, revision: revision),
        proof: proof))
    if batch.bytes >= Limits.Backup.batchBytes { pass() }
  }

  func noteCurrent(_ point: CommitTimes.Point) {
    finishedApplying()
    proof = point
  }

  /// The member has skipped entries by installing the leader's store.
  func installed() {
    pass()
    threads.skip(through: driver.replica.stateMachine.backend.consistentIndex)
  }

  /// Nil if the cluster may have gone on without this member.
  private var currentWall: Int64? {
    let wall: Int64 = loop.wallNanoseconds
    return CommitTimes.isPrecise(earliest: proof?.time, latest: wall) ? wall : nil
  }

  private func pass() {
    guard !batch.isEmpty, threads.add(exchange(&batch, with: BackupBatch())) else { return }
    if openSince == nil { openSince = loop.now }
  }

  private func step() {
    for report in threads.reports.takeAll() { received(report) }
    pass()
    let now = loop.now
    identify()
    if let since = openSince, now - since >= Limits.Backup.entriesTime {
      openSince = nil
      threads.close(wall: currentWall, proof: proof)
    }
    if let time = retryAt, now >= time { (retryAt, nextCheck) = (nil, now) }
    if now >= nextCheck { check() }
    if status.progress.needsSnapshot, retryAt == nil { capture() }
    // Only between two files, so that no file is closed early for a checkpoint.
    if isSettled, status.progress.last > 0,
      checkpoints.isDue(
        now: now, storeBytes: driver.store.sizeInUseBytes, applied: { [unowned self] in driver.appliedIndex }),
      openSince == nil
    {
      addCheckpoint()
    }
  }

  // MARK: Checks

  private func check() {
    nextCheck = loop.now + Limits.Backup.checkTime
    guard threads.silence > Limits.Backup.checkTime * 2 else { return threads.copyEntries() }
    tell(
      status.failed(
        BackupError("the target of the backups hangs: a request to it gets no answer"), now: loop.now))
  }

  /// The store is exactly at the applied entry, and the member is part of its cluster.
  private var isSettled: Bool {
    driver.leaderID != 0 && !history.isPending && driver.appliedIndex > 0
      && driver.appliedIndex == driver.replica.stateMachine.backend.consistentIndex
      && !driver.replica.stateMachine.store.isDeleting
  }

  private func addCheckpoint() {
    guard let proof else { return }
    threads.add(checkpoints.take(applied: driver.appliedIndex, wall: proof.time, now: loop.now))
  }

  // MARK: Snapshots

  private func capture() {
    guard !isCapturing, driver.leaderID != 0, let proof else { return }
    isCapturing = true
    checkpoints.willCapture(currentAsOf: proof.time)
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
    case .copied(let progress): update(progress)
    case .savedSnapshot(let file, let progress):
      isCapturing = false
      checkpoints.saved(file, now: loop.now) { [threads] in threads.add($0) }
      update(progress)
    case .failed(let error, let work):
      if work == .snapshot { isCapturing = false }
      if work != .writing { retryAt = loop.now + Limits.Backup.retryTime }
      tell(status.failed(error, now: loop.now))
    }
  }

  private func update(_ progress: BackupProgress) {
    nextCheck = loop.now + Limits.Backup.checkTime
    // A target that loses every snapshot at once must not get them back to back.
    if progress.problem != nil, status.failure != nil, retryAt == nil {
      retryAt = loop.now + Limits.Backup.retryTime
    }
    tell(status.update(progress, applied: driver.appliedIndex, wall: currentWall, now: loop.now))
  }

  private func tell(_ notice: BackupStatus.Notice?) {
    guard let notice else { return }
    log(notice.isFailure ? .error : .info, notice.logLine)
    if let event: String = notice.event { recorder?.backupsChanged(event) }
  }
}
