import Base
import CShim
import Event
import Glibc
import Platform
import Raft
import Replica
import StateMachine
import Storage
import Telemetry
import V2Tree
import Wire

/// Receives the replica's events. All calls come on the loop.
protocol ReplicaDriverOwner: AnyObject {
  /// To other members, at once.
  func send(_ messages: [RaftMessage])
  /// An entry was applied. Its caller gets the result afterwards.
  func applied(_ entry: AppliedEntry)
  /// Time on the loop that an entry and its reply took.
  func measured(_ entry: AppliedEntry, took: TimeSpan)
  /// All entries that are committed so far are applied.
  func finishedApplying()
  func becameLeader()
  func leaderChanged()
  func snapshotInstalled()
  func logSpaceChanged(_ space: LogSpace)
  /// The log or the store can no longer be trusted: the member must stop. The reason is logged already.
  func diskFailed()
}

/// Runs the replica with real threads: carries out its output, and reports what the disk has done.
///
/// The log has a thread, the store's commits have another, and a received snapshot is opened on a third. All of them report to
/// the loop by messages.
final class ReplicaDriver {
  let replica: Replica
  /// Replaced when a leader's snapshot is installed.
  private(set) var store: LMDBBackend
  let snapshots: SnapStore
  private let logThread: LogThread
  private let reports: Mailbox<DiskReport>
  /// Work that other threads give to the loop.
  let loopTasks: Mailbox<LoopTask>
  /// Keeps other processes away from the data directory.
  private let lock: any DiskLock
  private let wake: Wake
  private let skipsSync: Bool
  private let longWork: LongWork
  private let loop: EventLoop
  private let log: Log
  private let metrics: Metrics
  /// Set before the first turn.
  unowned var owner: (any ReplicaDriverOwner)!
  /// An empty output whose memory is used again.
  private var spareOutput = ReplicaOutput()
  private var readyReads: [Reads.Waiting] = []
  private var loneWrites = LoneWrites()
  private var knownCommits: UInt64 = 0
  private var snapshotEncoding = TimeSpan.zero
  private(set) var isInstallWaiting: Bool = false

  init(
    _ start: MemberStart, _ options: ReplicaOptions, _ longWork: LongWork, skipsSync: Bool, loop: EventLoop,
    log: Log, metrics: Metrics
  ) {
    let requestIDs = RequestIDs(member: start.id, unixMilliseconds: loop.wallNanoseconds / 1_000_000)
    replica = Replica(
      ReplicaStart(
        node: start.node, entries: start.raftLog, stateMachine: start.stateMachine, confState: start.confState,
        snapshotIndex: start.snapshotIndex, requestIDs: requestIDs), options: options, log: log)
    store = start.backend
    snapshots = start.snapshots
    reports = start.reports
    loopTasks = start.loopTasks
    wake = start.wake
    lock = start.lock
    self.skipsSync = skipsSync
    self.longWork = longWork
    self.loop = loop
    self.log = log
    self.metrics = metrics
    let reports = start.reports
    logThread = LogThread(
      wal: start.wal, snapshots: start.snapshots, disk: start.disk, log: log.named("wal"),
      report: { reports.post($0) })
  }

  // MARK: Turns

  /// Runs the replica until it has no work left or the turn has taken long enough. Call once at the end of each turn.
  func run() {
    let now = loop.now
    replica.beginTurn(now: now)
    let began = loop.clock
    while replica.advance(now: now) {
      carryOut()
      applyCommitted(now: now)
      // The rest of a burst is applied in the next turn, so that reads and connections are served in between.
      if loop.clock - began > Limits.Replica.applyTimePerTurn {
        loop.post {}
        break
      }
    }
    replica.removeReadyReads(into: &readyReads)
    for read in readyReads { read.caller.canRead() }
    readyReads.removeAll(keepingCapacity: true)
    replica.settleWaiters(now: now)
    carryOut()
  }

  private func applyCommitted(now: Instant) {
    replica.stateMachine.v2.unixNow = loop.wallNanoseconds
    var began = loop.clock
    var hasApplied = false
    while let entry = replica.applyNext(now: now) {
      hasApplied = true
      owner.applied(entry)
      entry.caller?.applied(entry.applied.result)
      let end = loop.clock
      owner.measured(entry, took: end - began)
      began = end
    }
    if hasApplied { owner.finishedApplying() }
  }

  /// Carries out the replica's output. Repeats, because a caller that gets its result may make new requests.
  func carryOut() {
    while !replica.output.isEmpty {
      // A local one: a caller may stop the member, which carries out what is left.
      var output = ReplicaOutput()
      swap(&output, &spareOutput)
      swap(&output, &replica.output)
      write(output.diskTasks)
      if !output.messages.isEmpty { owner.send(output.messages) }
      for failure in output.failures {
        metrics.proposalsFailed += 1
        failure.caller.failed(failure.status)
      }
      for event in output.events { handle(event) }
      output.removeAll()
      swap(&output, &spareOutput)
    }
  }

  private func write(_ tasks: [DiskTask]) {
    if tasks.count == 1, case .write(_, let entries, _, _, _) = tasks[0], entries.count == 1 {
      let isAlone = replica.isAlone && replica.waitingCallerCount <= 1
      if loneWrites.mayWrite(isAlone: isAlone, at: loop.clock), writeAtOnce(tasks[0]) { return }
    }
    for task in tasks { logThread.post(task) }
  }

  /// False if the log's thread has to do it.
  private func writeAtOnce(_ task: DiskTask) -> Bool {
    switch logThread.writeAtOnce(task) {
    case .unsuitable: return false
    case .written(let batch, let work): handle(.written(batch: batch, taskCount: 1, work: work))
    case .kept(let batch): logThread.post(.write(batch: batch, entries: [], state: nil, mustSync: true))
    }
    loneWrites.wrote(until: loop.clock)
    return true
  }

  private func handle(_ event: ReplicaEvent) {
    switch event {
    case .becameLeader: owner.becameLeader()
    case .leaderChanged: owner.leaderChanged()
    case .leaseExpired: metrics.leasesExpired += 1
    case .encodeSnapshot(let image, let index): encodeSnapshot(image, index)
    case .installSnapshot(let snapshot): openReceivedStore(snapshot)
    }
  }

  // MARK: The disk

  /// Handles what other threads report. Call when the loop is woken.
  func receiveReports() {
    for report in reports.takeAll() { handle(report) }
    if store.isCommitting || store.isDefragmenting { reapCommit() }
  }

  private func handle(_ report: DiskReport) {
    switch report {
    case .written(let batch, let taskCount, let work):
      metrics.walBytes += UInt64(work.bytes)
      metrics.walWrite.observe(work.writeTime)
      if work.syncs > 0 {
        metrics.walSync.observe(work.syncTime)
        metrics.syncTimes.add(work.syncTime)
        loneWrites.synced(work.syncTime, at: loop.clock)
      }
      replica.written(through: batch, taskCount: taskCount, byteCount: work.bytes)
    case .snapshotSaved(let index, let took):
      metrics.snapWrite.observe(took)
      metrics.snapSave.observe(took + snapshotEncoding)
      replica.snapshotSaved(index: index, now: loop.now)
    case .snapshotLeftOut(let index, let reason): replica.snapshotLeftOut(index: index, reason: reason)
    case .logSpace(let space): owner.logSpaceChanged(space)
    case .failed(let reason):
      log(.critical, "the log cannot be written, so nothing more may be acknowledged: \(reason)")
      owner.diskFailed()
    }
  }

  func post(_ task: DiskTask) { logThread.post(task) }

  private func reapCommit() {
    store.reapCommit()
    guard store.commits != knownCommits else { return }
    knownCommits = store.commits
    if let seconds = store.lastCommitSeconds { metrics.backendCommit.observe(seconds) }
    replica.committed()
  }

  /// Writes what the log still needs, then closes the files.
  ///
  /// - Parameter keepsStore: false after a failure: the log may be ahead of the store or not to be trusted, and the next start
  ///   replays what is there.
  func close(keepsStore: Bool) {
    if let state = replica.unwrittenState {
      logThread.post(.write(batch: 0, entries: [], state: state, mustSync: false))
    }
    logThread.stop()
    if keepsStore { store.close() }
    lock.close()
  }

  // MARK: Own snapshots

  private func encodeSnapshot(_ image: V2Image, _ index: UInt64) {
    let began = loop.clock
    let save: (Bytes) -> Void = { [unowned self] data in
      snapshotEncoding = loop.clock - began
      metrics.snapMarshalling.observe(snapshotEncoding)
      replica.snapshotEncoded(data, index: index)
    }
    if replica.stateMachine.v2.isLarge { longWork.begin({ { image.json } }, save) } else { save(image.json) }
  }

  // MARK: Received snapshots

  /// Opens a received store on a thread of its own, then replaces this member's store with it.
  private func openReceivedStore(_ snapshot: RaftSnapshot) {
    let index = snapshot.metadata.index
    log(.info, "applying snapshot at index \(index)...", zap: zapLine("applying snapshot", snapshot))
    metrics.isApplyingSnapshot = true
    // The old store writes its last changes now, so that the loop need not wait for them later.
    if store.pendingOperations > 0 { store.seal() }
    let image = snapshots.databasePath(index: index)
    let path = snapshots.directory + "/db"
    let unsafeNoSync = skipsSync
    let loopTasks = loopTasks
    let wake = wake
    let options = replica.stateMachine.lessor.options
    _ = Thread(name: "etcd-install") {
      let result: Result<TransferBox<ReceivedStore>, BackendError>
      do throws(BackendError) {
        let file = try ImportedStore.whenThereIsSpace(image: image, path: path, unsafeNoSync: unsafeNoSync) {
          error in
          loopTasks.post { member in member.driver.installWaits(error) }
        }
        let backend = try LMDBBackend(of: file, onCommitted: { wake.signal() })
        let state = LoadedSnapshot(backend: backend, options: options)
        result = .success(TransferBox(ReceivedStore(file: file, backend: backend, state: state)))
      } catch { result = .failure(error) }
      loopTasks.post { member in member.driver.install(snapshot, result) }
    }
  }

  private func installWaits(_ error: BackendError) {
    if !isInstallWaiting { log(.error, "the received snapshot waits for disk space: \(error)") }
    isInstallWaiting = true
  }

  private func install(_ snapshot: RaftSnapshot, _ result: Result<TransferBox<ReceivedStore>, BackendError>) {
    isInstallWaiting = false
    guard !replica.isStopped else { return }
    let index = snapshot.metadata.index
    do {
      let received = try result.get().value
      let replaced = ReplacedStore(received.state, store, path: snapshots.directory + "/db")
      store.close()
      try received.file.install()
      store = received.backend
      knownCommits = store.commits
      try replica.install(snapshot, received.state)
      release(replaced, through: index)
    } catch {
      // The log has the snapshot already, but its store cannot be used. The next start tries again.
      log(.critical, "the snapshot at index \(index) cannot be installed: \(error)")
      return owner.diskFailed()
    }
    metrics.isApplyingSnapshot = false
    owner.snapshotInstalled()
    log(
      .info, "finished applying incoming snapshot at index \(index)", zap: zapLine("applied snapshot", snapshot)
    )
  }

  private func zapLine(_ message: String, _ snapshot: RaftSnapshot) -> ZapLine {
    ZapLine(
      .info, message, LogField("incoming-leader-snapshot-index", snapshot.metadata.index),
      LogField("incoming-leader-snapshot-term", snapshot.metadata.term))
  }

  /// Frees the old store on a thread: removing its file takes a tenth of a second, and freeing its index as long.
  private func release(_ replaced: ReplacedStore, through index: UInt64) {
    let given = TransferBox((replaced: replaced, snapshots: snapshots, log: log))
    _ = Thread(name: "etcd-install") {
      given.value.replaced.release()
      do throws(SnapError) { try given.value.snapshots.releaseDatabases(before: index + 1) } catch {
        given.value.log(.warning, "cannot remove received stores that are in use already: \(error)")
      }
    }
  }
}

/// A store that a leader sent, opened but not installed yet, and its state in memory.
private struct ReceivedStore {
  var file: ImportedStore
  var backend: LMDBBackend
  var state: LoadedSnapshot
}

/// The store and state that a received snapshot replaced.
private final class ReplacedStore {
  private let state: LoadedSnapshot
  private var view: (any FrozenView)?
  /// Keeps the file's blocks while its name goes to another file.
  private let descriptor: Int32

  /// - Parameter state: the received state. The state machine swaps it with its own, so it holds the old state afterwards.
  init(_ state: LoadedSnapshot, _ backend: LMDBBackend, path: String) {
    self.state = state
    view = backend.frozenView()
    descriptor = cshim_open(path, O_RDONLY, 0)
  }

  func release() {
    view = nil
    if descriptor >= 0 { Glibc.close(descriptor) }
    state.empty()
  }
}
