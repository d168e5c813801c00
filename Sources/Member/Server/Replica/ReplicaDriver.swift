import EtcdBackend
import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// Runs the replica with real threads: carries out its output, and reports what the disk has done.
///
/// The log has a thread, the store's commits have another, and a received snapshot is opened on a third. All of them report to
/// the loop by messages.
final class ReplicaDriver {
  /// What the rest of the member has to act on. Each step of the driver takes a handler for these.
  enum Event {
    /// To other members, at once.
    case send([RaftMessage])
    case becameLeader, leaderChanged, snapshotInstalled
    case logSpace(LogSpace)
    /// The log or the store can no longer be trusted: the member must stop. The reason is logged already.
    case diskFailed
  }
  typealias Handler = (Event) -> Void

  let replica: Replica
  /// Replaced when a leader's snapshot is installed.
  private(set) var store: any DurableStore
  let files: DataFiles
  /// What was last seen of the store on disk. A witness has no file.
  private var storeFile: (inUse: FileInUse?, fault: String?, commits: UInt64)
  private let quarantine: Quarantine
  private let logThread: LogThread
  private let reports: Inbox<DiskReport>
  private let installs: Inbox<InstallReport>
  private let wake: Wake
  private let skipsSync: Bool
  private let longWork: LongWork
  private let loop: EventLoop
  private let log: Log
  private let metrics: Metrics
  /// Nil without tracing.
  let traces: WriteTraces?
  /// Empty values whose memory is used again.
  private var spare: (output: ReplicaOutput, reads: [Reads.Waiting]) = (ReplicaOutput(), [])
  private var loneWrites = LoneWrites()
  private var snapshotEncoding = TimeSpan.zero
  private var onDefragmented: ((Result<Void, BackendError>) -> Void)?
  private(set) var isInstallWaiting: Bool = false

  /// Whoever watches `wake` must call `receiveReports`.
  init(
    _ start: MemberStart, _ settings: Settings, wake: Wake, longWork: LongWork, metrics: Metrics,
    verifiesRecord: PeerPortEntry.Verifier? = nil, loop: EventLoop, log: Log
  ) {
    var options: ReplicaOptions = ReplicaOptions(
      electionTimeout: settings.electionTimeout, heartbeatInterval: settings.heartbeatInterval,
      snapshotCount: UInt64(settings.snapshotCount), maxRequestBytes: settings.maxRequestBytes)
    options.prefersRevocations = settings.prefersRevocations
    options.catchUpEntries = UInt64(settings.snapshotCatchUpEntries)
    options.role = settings.role
    if let keys = Knob.deletionSliceKeys.value { options.deletionSlice = keys }
    let requestIDs = RequestIDs(
      member: MemberID(start.node.id), unixMilliseconds: loop.wallNanoseconds / 1_000_000)
    var parts: ReplicaStart = ReplicaStart(
      node: start.node, entries: start.raftLog, stateMachine: start.stateMachine, confState: start.confState,
      snapshotIndex: start.snapshotIndex, requestIDs: requestIDs)
    parts.told = ReleasesFile(settings.directory).read()
    parts.copy = start.copy
    parts.verifiesRecord = verifiesRecord
    quarantine = Quarantine(start.files.disk, settings.directory)
    replica = Replica(parts, options: options, log: log)
    observeReplica.value?(replica)
    if start.storeDiffersFromLog { replica.replaceLogOnceApplied() }
    store = start.store
    store.reviewMemory()
    files = start.files
    storeFile = (FileInUse(start.files.snapshots.directory + "/db"), nil, 0)
    reports = Inbox(wake: wake)
    installs = Inbox(wake: wake)
    self.wake = wake
    skipsSync = settings.skipsSync
    self.longWork = longWork
    self.loop = loop
    self.log = log
    self.metrics = metrics
    traces = settings.clientPorts.tracing.isEnabled ? WriteTraces() : nil
    logThread = LogThread(
      wal: start.wal, snapshots: files.snapshots, disk: files.disk,
      log: settings.isWitness ? log.named("wal").quiet : log.named("wal"),
      report: { [reports] in reports.post($0) })
  }

  // MARK: Turns

  /// Runs the replica until it has no work left or the turn has taken long enough. Call once at the end of each turn.
  ///
  /// - Parameter apply: must call `Replica.applyNext` until that returns nil, and pause it after the deadline.
  func run(apply: (_ now: Instant, _ deadline: Instant) -> Void, _ handler: Handler) {
    // A renewed lease counts from this time.
    loop.advanceNow()
    let now = loop.now
    replica.beginTurn(now: now)
    let deadline: Instant = now + Limits.Replica.applyTimePerTurn
    while replica.advance(now: now) {
      carryOut(handler)
      traces?.committed(through: committedIndex)
      apply(now, deadline)
      // The rest of a burst is applied in the next turn, so that reads and connections are served in between.
      if loop.clock > deadline {
        loop.post {}
        break
      }
    }
    replica.removeReadyReads(into: &spare.reads)
    for read in spare.reads { read.caller.canRead() }
    spare.reads.removeAll(keepingCapacity: true)
    replica.settleWaiters(now: now)
    if replica.continueDeletions() { loop.post {} }
    carryOut(handler)
  }

  /// Carries out the replica's output. Repeats, because a caller that gets its result may make new requests.
  func carryOut(_ handler: Handler) { while !replica.output.isEmpty { carryOutOnce(handler) } }

  /// Not inlined: most calls of `carryOut` find nothing, and should not pay for this function's stack.
  @inline(never) private func carryOutOnce(_ handler: Handler) {
    // A local one: a caller may stop the member, which carries out what is left.
    var output = ReplicaOutput()
    swap(&output, &spare.output)
    swap(&output, &replica.output)
    traces?.observe(output, isLeader: replica.isLeader)
    write(output.diskTasks)
    if !output.messages.isEmpty { handler(.send(output.messages)) }
    for failure in output.failures {
      metrics.proposalsFailed += 1
      failure.caller.failed(failure.status)
    }
    for event in output.events { handle(event, handler) }
    output.removeAll()
    swap(&output, &spare.output)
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
    case .written(let batch, let work): written(batch, taskCount: 1, work)
    case .kept(let batch): logThread.post(.write(batch: batch, entries: [], state: nil, mustSync: true))
    }
    loneWrites.wrote(until: loop.clock)
    return true
  }

  private func handle(_ event: ReplicaEvent, _ handler: Handler) {
    switch event {
    case .becameLeader: handler(.becameLeader)
    case .leaderChanged: handler(.leaderChanged)
    case .leaseExpired: metrics.leasesExpired += 1
    case .leasesAnswered(let answers, let done): done(answers)
    case .encodeTree(let image, let done): encode(image, done)
    case .installSnapshot(let snapshot) where replica.isWitness: installMembers(of: snapshot, handler)
    case .installSnapshot(let snapshot): openReceivedStore(snapshot)
    }
  }

  // MARK: The disk

  /// Handles what the threads of the log and the store report. Call when the loop is woken.
  func receiveReports(_ handler: Handler) {
    for report in reports.takeAll() { handle(report, handler) }
    store.reapReads()
    if store.isCommitting || onDefragmented != nil { reapCommit() }
    if onDefragmented != nil, let result = store.takeDefragmentResult() {
      noteNewStoreFile()
      onDefragmented.take()?(result)
    }
    receiveInstalls(handler)
  }

  func beginDefragment(_ done: @escaping (Result<Void, BackendError>) -> Void) -> Bool {
    guard onDefragmented == nil, store.beginDefragment() else { return false }
    onDefragmented = done
    return true
  }

  /// Installs a received store once it is open.
  private func receiveInstalls(_ handler: Handler) {
    for report in installs.takeAll() {
      switch report {
      case .waits(let error): installWaits(error)
      case .opened(let snapshot, let result): install(snapshot, result, handler)
      }
    }
  }

  private func written(_ batch: UInt64, taskCount: Int, _ work: WALWork) {
    metrics.walBytes += UInt64(work.bytes)
    metrics.walWrite.observe(work.writeTime)
    if work.syncs > 0 {
      metrics.walSync.observe(work.syncTime)
      metrics.syncTimes.add(work.syncTime)
      loneWrites.synced(work.syncTime, at: loop.clock)
    }
    traces?.written(through: batch, work)
    replica.written(through: batch, taskCount: taskCount, byteCount: work.bytes)
  }

  private func handle(_ report: DiskReport, _ handler: Handler) {
    switch report {
    case .written(let batch, let taskCount, let work): written(batch, taskCount: taskCount, work)
    case .snapshotSaved(let index, let took):
      metrics.snapMarshalling.observe(snapshotEncoding)
      metrics.snapWrite.observe(took)
      metrics.snapSave.observe(took + snapshotEncoding)
      replica.snapshotSaved(index: index, now: loop.now)
    case .snapshotLeftOut(let index, let reason): replica.snapshotLeftOut(index: index, reason: reason)
    case .logSpace(let space): handler(.logSpace(space))
    case .progressed: replica.diskProgressed()
    case .probingStore: replica.probeReachedStore()
    case .probed(let failure):
      reviewStoreFile()
      replica.probed(failure: failure ?? storeFile.fault)
    case .failed(let reason):
      log(.critical, "the log cannot be written, so nothing more may be acknowledged: \(reason)")
      handler(.diskFailed)
    }
  }

  /// Checks that the WAL and the store are still at their paths. Call once a second: a busy member makes no test writes, and their
  /// result is how the replica learns of a change.
  func checkFiles() {
    let former: String? = storeFile.fault
    reviewStoreFile()
    logThread.post(former == storeFile.fault ? .checkSpace : .probe)
  }

  /// A defragmentation replaces the file before it reports its result.
  private func reviewStoreFile() { if onDefragmented == nil { storeFile.fault = storeFile.inUse?.fault } }
  private func noteNewStoreFile() { storeFile.inUse = FileInUse(directory + "/db") ?? storeFile.inUse }

  func post(_ task: DiskTask) { logThread.post(task) }
  var logEnd: WALEnd { logThread.end }

  private func reapCommit() {
    store.reapCommit()
    guard store.commits != storeFile.commits else { return }
    storeFile.commits = store.commits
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
    if keepsStore {
      replica.stateMachine.store.finishDeletions()
      store.close()
    }
    files.lock.close()
  }

  // MARK: Own snapshots

  private func encode(_ image: V2Image, _ done: @escaping (Bytes) -> Void) {
    let began = loop.clock
    let save: (Bytes) -> Void = { [unowned self] data in
      snapshotEncoding = loop.clock - began
      done(data)
    }
    if image.isLarge { longWork.begin({ { image.json } }, save) } else { save(image.json) }
  }

  // MARK: Received snapshots

  /// A witness has no store to replace.
  private func installMembers(of snapshot: RaftSnapshot, _ handler: Handler) {
    let nothing: LoadedSnapshot = LoadedSnapshot(backend: store, options: replica.stateMachine.lessor.options)
    do { try replica.install(snapshot, nothing) } catch {
      broken("the witness's own tree cannot be read: \(error)")
    }
    handler(.snapshotInstalled)
  }

  /// Opens a received store on a thread of its own, then replaces this member's store with it.
  private func openReceivedStore(_ snapshot: RaftSnapshot) {
    let index = snapshot.metadata.index
    log(.info, "applying snapshot at index \(index)...", zap: zapLine("applying snapshot", snapshot))
    metrics.isApplyingSnapshot = true
    // The old store writes its last changes now, so that the loop need not wait for them later.
    if store.pendingOperations > 0 { store.seal() }
    let (image, path): (String, String) = (files.snapshots.databasePath(index: index), directory + "/db")
    let options: LessorOptions = replica.stateMachine.lessor.options
    _ = Thread(name: "etcd-install") { [engine = files.engine, skipsSync, installs, wake] in
      do throws(BackendError) {
        let file: any StagedStore = try engine.stageWhenThereIsSpace(
          image: image, path: path, unsafeNoSync: skipsSync
        ) {
          installs.post(.waits($0))
        }
        let backend: any DurableStore = try file.open { wake.signal() }
        let state: LoadedSnapshot = LoadedSnapshot(backend: backend, options: options)
        installs.post(
          .opened(snapshot, .success(TransferBox(ReceivedStore(file: file, backend: backend, state: state)))))
      } catch { installs.post(.opened(snapshot, .failure(error))) }
    }
  }

  private func installWaits(_ error: BackendError) {
    if !isInstallWaiting { log(.error, "the received snapshot waits for disk space: \(error)") }
    isInstallWaiting = true
  }

  private func install(
    _ snapshot: RaftSnapshot, _ result: Result<TransferBox<ReceivedStore>, BackendError>, _ handler: Handler
  ) {
    isInstallWaiting = false
    guard !replica.isStopped else { return }
    let index = snapshot.metadata.index
    do {
      let received = try result.get().value
      let (replaced, former) = (ReplacedStore(received.state, store), store)
      store.close()
      keepStoreIfInDoubt()
      try received.file.install()
      noteNewStoreFile()
      store = received.backend
      storeFile.commits = store.commits
      try replica.install(snapshot, received.state)
      store.reviewMemory()
      former.endDiskWaits()
      release(replaced, through: index)
    } catch {
      // The log has the snapshot already, but its store cannot be used. The next start tries again.
      log(.critical, "the snapshot at index \(index) cannot be installed: \(error)")
      return handler(.diskFailed)
    }
    metrics.isApplyingSnapshot = false
    // The copy of the old store is given up. The new one was just written, and is as dense.
    onDefragmented.take()?(.success(()))
    handler(.snapshotInstalled)
    log(
      .info, "finished applying incoming snapshot at index \(index)", zap: zapLine("applied snapshot", snapshot)
    )
  }

  /// A failure here must not stop the member: the log has the snapshot already, so the store would be replaced at the next start.
  private func keepStoreIfInDoubt() {
    guard !replica.history.isSupersededBySnapshot, quarantine.hasRoom(for: .unverified) else { return }
    do throws(DiskError) {
      try quarantine.keepUnverifiedStore(
        history: replica.history.current, unixSeconds: loop.wallSeconds, log: log)
    } catch { log(.warning, "cannot keep the store that a snapshot replaces: \(error)") }
  }

  private func zapLine(_ message: String, _ snapshot: RaftSnapshot) -> ZapLine {
    ZapLine(
      .info, message, LogField("incoming-leader-snapshot-index", snapshot.metadata.index),
      LogField("incoming-leader-snapshot-term", snapshot.metadata.term))
  }

  /// Frees the old store on a thread: removing its file takes a tenth of a second, and freeing its index as long.
  private func release(_ replaced: ReplacedStore, through index: UInt64) {
    let given = TransferBox((replaced: replaced, snapshots: files.snapshots, log: log))
    _ = Thread(name: "etcd-install") {
      given.value.replaced.release()
      do throws(SnapError) { try given.value.snapshots.releaseDatabases(before: index + 1) } catch {
        given.value.log(.warning, "cannot remove received stores that are in use already: \(error)")
      }
    }
  }
}

/// Gets the replica of a member that is starting. The simulator reads its log, to learn the order in which writes were committed.
package let observeReplica: PerProcess<((Replica) -> Void)?> = PerProcess { nil }

/// From the thread that opens a received store.
private enum InstallReport: Sendable {
  /// For disk space.
  case waits(BackendError)
  case opened(RaftSnapshot, Result<TransferBox<ReceivedStore>, BackendError>)
}

/// A store that a leader sent, opened but not installed yet, and its state in memory.
private struct ReceivedStore {
  var file: any StagedStore
  var backend: any DurableStore
  var state: LoadedSnapshot
}

/// The store and state that a received snapshot replaced.
private final class ReplacedStore {
  private let state: LoadedSnapshot
  /// Keeps the file open while its name goes to another file.
  private var view: (any FrozenView)?

  /// - Parameter state: the received state. The state machine swaps it with its own, so it holds the old state afterwards.
  init(_ state: LoadedSnapshot, _ backend: any DurableStore) {
    self.state = state
    view = backend.frozenView()
  }

  func release() {
    view = nil
    state.empty()
  }
}
