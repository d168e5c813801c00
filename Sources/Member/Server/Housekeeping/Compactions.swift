import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdServices
import EtcdStateMachine
import EtcdWire

/// Proposes automatic compactions, removes the rows of all compactions in slices, and replies to the callers that wait for that.
final class Compactions {
  private let store: Store
  private let hashes: CompactionHashes
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private unowned let storage: any StoreMaintenance
  private let responder: Responder
  private let costs: CostLog
  private let loop: EventLoop
  private let log: Log
  private let batchRows: Int
  private let sliceInterval: TimeSpan
  /// Nil without `--auto-compaction-retention`.
  private var automatic: AutoCompactor?
  /// Physical compactions get their reply when the rows below their revision are removed.
  private var waiting: [(revision: Int64, call: ServerCall, reply: CompactionResponse)] = []
  /// Each is called when the rows below its revision are removed.
  private var callbacks: [(revision: Int64, body: () -> Void)] = []
  /// Pause between two slices. Its end begins a turn, which does the next slice.
  private let pause: Timer
  /// When a compaction began to wait for readers; nil if none waits.
  private var waitsSince: Instant?
  /// The compacted revision, and when this process first saw it.
  private var latest: (revision: Int64, seenAt: Instant)?

  init(
    _ member: MemberContext, storage: any StoreMaintenance, _ hashes: CompactionHashes, _ responder: Responder,
    _ costs: CostLog
  ) {
    proposer = member.proposer
    status = member.status
    self.storage = storage
    store = member.stateMachine.store
    self.hashes = hashes
    self.responder = responder
    self.costs = costs
    loop = member.loop
    log = member.log
    automatic = AutoCompactor(member.settings.autoCompaction, log: log.named("compactor"))
    batchRows = member.settings.compactionBatchRows
    sliceInterval = member.settings.compactionPause
    pause = Timer(loop) {}
  }

  /// True if nobody seems to compact the store.
  var isOverdue: Bool {
    guard automatic == nil, let latest, latest.revision == store.compactRevision else { return false }
    return latest.revision <= 0 || loop.now - latest.seenAt >= Limits.Ledger.overdueTime
  }

  /// Proposes an automatic compaction when one is due. Call it with every tick.
  func tick(now: Instant) {
    if latest?.revision != store.compactRevision { latest = (store.compactRevision, now) }
    // A leader's snapshot may have replaced the store in the middle of a compaction.
    if !store.isCompacting { finished(through: store.compactRevision) }
    guard status.isLeader, let revision = automatic?.due(now: now, revision: store.currentRevision) else {
      return
    }
    proposer.proposeOwn(.compaction(CompactionRequest(revision: revision))) { [unowned self] result in
      switch result {
      case .failed(let status) where status != .compacted:
        log(.warning, "failed auto-compaction at revision \(revision): \(status.message)")
      default: automatic?.succeeded(now: loop.now, revision: revision)
      }
    }
  }

  // MARK: Slices

  /// Does one slice of a compaction. While callers wait there are pauses between the slices: each slice delays requests, above
  /// all by the disk's work for removed rows.
  func step(hasWaitingCallers: Bool) {
    guard store.isCompacting, !pause.isRunning else { return }
    if hashes.step() {
      if !hashes.isWaitingForDisk { next(hasWaitingCallers: hasWaitingCallers) }
      return
    }
    let began = loop.clock
    let rows = store.counters.compactedRows
    let progress = store.compactSlice(batchRows: batchRows)
    costs.record(progress, hasRemovedRows: store.counters.compactedRows != rows, began: began)
    switch progress {
    case .idle, .waitingForBackend: return
    case .waitingForReaders: return waitForReaders()
    case .working: waitsSince = nil
    case .finished(let revision):
      logEnd(revision)
      finished(through: revision)
    }
    next(hasWaitingCallers: hasWaitingCallers)
  }

  private func next(hasWaitingCallers: Bool) {
    if hasWaitingCallers { pause.once(after: sliceInterval) } else { loop.post {} }
  }

  /// A compaction waits a limited time for large ranges that read its rows, and for watchers that the disk has delayed. Then it
  /// continues, and they fail.
  private func waitForReaders() {
    let since = waitsSince ?? loop.now
    waitsSince = since
    guard loop.now - since >= Limits.Compaction.readerWaitTime else { return }
    waitsSince = nil
    log(
      .warning,
      "a compaction waited \(Int(Limits.Compaction.readerWaitTime.seconds)) s for large ranges and goes on without them"
    )
    store.overridePins()
  }

  /// As etcd 3.4: mvcc/kvstore_compaction.go.
  private func logEnd(_ revision: Int64) {
    let took = GoDuration.text(costs.metrics.lastCompactionTook)
    log.named("mvcc")(
      .info, "finished scheduled compaction at \(revision) (took \(took))",
      zap: ZapLine(
        .info, "finished scheduled compaction", LogField("compact-revision", .integer(revision)),
        LogField("took", took)))
  }

  // MARK: Callers

  /// Replies to an applied physical compaction once its rows are removed.
  func replyWhenRemoved(_ reply: CompactionResponse, to call: ServerCall) {
    waiting.append((store.compactRevision, call, reply))
  }

  private func reply(through revision: Int64) {
    let done = waiting.filter { $0.revision <= revision }
    guard !done.isEmpty else { return }
    waiting.removeAll { $0.revision <= revision }
    // Reply after the commit: a crash must not bring the rows back.
    storage.whenDurable { [responder] in
      for waiter in done { responder.reply(to: waiter.call, .compaction(waiter.reply)) }
    }
  }

  /// Calls `body` once the compactions so far have removed their rows, which may be at once. Later ones do not delay it: on a large store,
  /// the next compaction may always arrive before the previous one has finished.
  func whenIdle(_ body: @escaping () -> Void) {
    if store.isCompacting { callbacks.append((store.compactRevision, body)) } else { body() }
  }

  private func finished(through revision: Int64) {
    reply(through: revision)
    while let first = callbacks.first, first.revision <= revision { callbacks.removeFirst().body() }
  }

  func stop() {
    callbacks = []
    for waiter in waiting { waiter.call.fail(.stopped) }
    waiting = []
  }
}
