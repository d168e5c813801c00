import EtcdWire

/// The writes in progress, and the messages that wait for them.
struct Writes {
  struct UnderWay {
    let batch: UInt64
    /// The last entry of the batch, or 0.
    let index: UInt64
    let term: UInt64
    /// Index of the snapshot in the batch, or 0.
    let snapshot: UInt64
    let hardState: HardState?
    /// Messages to send when the batch is durable.
    var held: [RaftMessage] = []
  }

  private(set) var lastBatch: UInt64 = 0
  /// Oldest first.
  private(set) var underWay: [UnderWay] = []
  /// As last returned by `ready()`, to find changes.
  private(set) var softState = SoftState(lead: 0, role: .follower)
  private(set) var hardState = HardState()
  /// Term and vote that are known to be durable.
  private(set) var durable = HardState()
  /// Messages whose writes are durable. They must not wait for later writes, which never end under steady load.
  var released: [RaftMessage] = []

  mutating func begin(softState: SoftState, hardState: HardState) {
    self.softState = softState
    self.hardState = hardState
    durable = hardState
  }

  /// A new cluster has nothing on disk, so the first `Ready` carries the whole state.
  mutating func forgetHardState() {
    hardState = HardState()
    durable = HardState()
  }

  mutating func tell(_ state: SoftState) -> SoftState? {
    if state == softState { return nil }
    softState = state
    return state
  }

  mutating func tell(_ state: HardState) -> HardState? {
    if state == hardState { return nil }
    hardState = state
    return state
  }

  mutating func begin(_ ready: Ready) -> UInt64 {
    lastBatch += 1
    underWay.append(
      UnderWay(
        batch: lastBatch, index: ready.entries.last?.index ?? 0, term: ready.entries.last?.term ?? 0,
        snapshot: ready.snapshot?.metadata.index ?? 0, hardState: ready.hardState))
    return lastBatch
  }

  /// Holds a message until the newest write is durable.
  mutating func hold(_ message: RaftMessage) { underWay[underWay.count - 1].held.append(message) }

  mutating func finish(through batch: UInt64) -> ArraySlice<UnderWay> {
    let count = underWay.count { $0.batch <= batch }
    defer { underWay.removeFirst(count) }
    for write in underWay[..<count] {
      if let state = write.hardState { durable = state }
    }
    return underWay[..<count]
  }

  func hasDurable(term: UInt64, vote: UInt64) -> Bool { durable.term == term && durable.vote == vote }
}

extension Node {
  /// True if `ready()` may have something to return. It changes nothing, but a plain getter would copy this large struct.
  package var hasReady: Bool {
    mutating get {
      !messages.isEmpty || !writes.released.isEmpty || owesAppend || log.unstable.hasUnwritten
        || log.hasCommitted(limit: applyLimit)
        || !readStates.isEmpty || writes.hardState != hardState || writes.softState != softState
    }
  }

  /// Committed entries through this index may be applied. With `.behind` these are the durable ones, and none behind
  /// a snapshot that is not installed: the log on disk always reaches at least as far as the state machine.
  private var applyLimit: UInt64 {
    if holdsCommitted { return 0 }
    guard writesBehind else { return .max }
    return log.isAwaitingSnapshot ? 0 : log.stableIndex
  }

  /// Returns what the owner must do since the last call, or nil. See `Ready`.
  ///
  /// Each item is returned once, so the owner may call again while earlier writes are in progress.
  package mutating func ready() -> Ready? {
    guard hasReady else { return nil }
    if owesAppend { sendOwedAppends() }
    var ready = Ready()
    let written = writes.hardState
    ready.softState = writes.tell(softState)
    ready.hardState = writes.tell(hardState)
    if log.unstable.hasUnwritten {
      ready.snapshot = log.unstable.nextSnapshot()
      ready.entries = Array(log.unstable.nextEntries())
    }
    ready.committed = log.nextCommitted(limit: applyLimit)
    release(ready.committed)
    swap(&ready.readStates, &readStates)
    ready.mustSync = !ready.entries.isEmpty || term != written.term || vote != written.vote
    if writesBehind && ready.snapshot != nil { ready.mustSync = true }
    if ready.hardState != nil || !ready.entries.isEmpty || ready.snapshot != nil {
      ready.batch = writes.begin(ready)
    }
    if writesBehind { sort(&ready.messages) } else { swap(&ready.messages, &messages) }
    if !writes.released.isEmpty {
      ready.messages.insert(contentsOf: writes.released, at: 0)
      writes.released.removeAll(keepingCapacity: true)
    }
    // There may have been only messages that must wait.
    return ready.isEmpty ? nil : ready
  }

  /// Separates the messages that may leave now from those that must wait for a write.
  private mutating func sort(_ leaving: inout [RaftMessage]) {
    if writes.underWay.isEmpty { return swap(&leaving, &messages) }
    let hasTerm = writes.hasDurable(term: term, vote: vote)
    for message in messages {
      switch message.type {
      case .prop, .readIndex: leaving.append(message)
      // These promise something about this member's log or vote. All earlier writes must be durable first.
      case .appResp, .voteResp, .preVoteResp, .vote: writes.hold(message)
      // These would pile up for as long as the disk hangs, and the next heartbeat gets a response of its own.
      case .heartbeatResp where isUnfit && !hasTerm: break
      // The others only state this member's term. That must be durable too: a member that forgets its term in a crash
      // could lead the same term twice.
      default: if hasTerm { leaving.append(message) } else { writes.hold(message) }
      }
    }
    messages.removeAll(keepingCapacity: true)
  }

  /// All writes through `batch` are durable. The next `ready()` returns the messages that waited for them. A leader
  /// now counts its own log, which may commit entries.
  package mutating func stable(through batch: UInt64) {
    for write in writes.finish(through: batch) {
      if write.snapshot > 0 { log.stable(snapshotAt: write.snapshot) }
      if write.index > 0 { log.stable(through: write.index, term: write.term) }
      writes.released.append(contentsOf: write.held)
    }
    guard writesBehind else { return }
    guard role == .leader else { return commitReportedEntries() }
    acknowledgeOwn()
    if maybeCommit() { broadcastAppend() }
    if uncommittedBytes < reportableBytes { reportDurableIndex() }
  }

  /// Everything through `index` is applied, or installed if it is a snapshot.
  package mutating func applied(through index: UInt64) {
    if index == 0 { return }
    log.applied(through: index)
    leaveJointIfDue(applied: index)
  }

  /// Takes back all committed entries that the owner has not applied. A later `ready()` returns them again.
  package mutating func postpone(_ entries: ArraySlice<Entry>) {
    log.rewindApplying()
    for entry in entries { uncommittedBytes += entry.data?.count ?? 0 }
  }

  /// Entries passed to the state machine no longer count as uncommitted.
  private mutating func release(_ entries: [Entry]) {
    if uncommittedBytes == 0 { return }
    var bytes = 0
    for entry in entries { bytes += entry.data?.count ?? 0 }
    // Entries of earlier leaders were never counted here.
    uncommittedBytes = max(0, uncommittedBytes - bytes)
  }
}
