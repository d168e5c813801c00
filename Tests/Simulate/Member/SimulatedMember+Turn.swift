import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWatchers
import EtcdWire

// One turn: carries out what the replica asks for, and holds it against what really happened.

extension SimulatedMember {
  func turn() {
    isTurnScheduled = false
    endDelayedWork()
    let now = now
    replica.beginTurn(now: now)
    while replica.advance(now: now) {
      carryOut()
      applyCommitted(now: now)
    }
    var reads: [Reads.Waiting] = []
    replica.removeReadyReads(into: &reads)
    for read in reads { read.caller.canRead() }
    replica.settleWaiters(now: now)
    continueDeletions()
    carryOut()
    catchWatchersUp()
    compactSlice()
    watches.deliver()
    driveCommits()
    world.look(at: self)
    if replica.hasWork { scheduleTurn(after: 1_000_000) }
  }

  private func applyCommitted(now: Instant) {
    var stored = backend.consistentIndex
    while let entry = replica.applyNext(now: now) {
      if entry.entry.isCompaction { comparison.applied(entry) }
      if let accidents = world.accidents {
        if !host.isWitness { tip = accidents.writes.applied(to: stateMachine.store, at: tip, by: name) }
      } else {
        check(entry, isNew: entry.entry.index > stored)
      }
      stored = backend.consistentIndex
      if let verdict = entry.applied.change {
        let change = verdict.change
        if verdict.isAccepted, change.type == .removeNode, change.nodeID == id.rawValue { isRemoved = true }
      }
      entry.caller?.applied(entry.applied.result)
      // As if the entry had taken long.
      if replica.hasCommitted, world.random.below(8) == 0 { replica.pauseApplying(now: now) }
    }
  }

  private func check(_ entry: AppliedEntry, isNew: Bool) {
    world.watch.applied(entry.entry, by: id.rawValue)
    if !host.isWitness { world.truth.applying(entry.entry, at: world.now) }
    if isNew, !host.isWitness {
      world.truth.applied(entry.entry, revision: stateMachine.store.currentRevision, by: name)
    }
    if let verdict = entry.applied.change {
      world.truth.verdict(verdict.isAccepted, at: entry.entry.index, by: name)
    }
  }

  private func carryOut() {
    while !replica.output.isEmpty {
      var output = ReplicaOutput()
      swap(&output, &replica.output)
      for task in output.diskTasks { post(task) }
      for message in output.messages { send(message) }
      for failure in output.failures { failure.caller.failed(failure.status) }
      for event in output.events { handle(event) }
    }
  }

  private func handle(_ event: ReplicaEvent) {
    switch event {
    case .becameLeader:
      expect(!host.isWitness, "the witness \(name) leads")
      world.count(.leaderElected)
    case .leaderChanged: break
    case .leaseExpired(_, let requestID):
      world.truth.editLeases { $0.proposed(requestID, at: world.now, by: name) }
    case .leasesAnswered(let answers, let done): done(answers)
    case .encodeTree(let image, let done): delay(below: 20_000_000) { done(image.json) }
    case .installSnapshot(let snapshot) where host.isWitness:
      install(snapshot, with: stateMachine.backend)
    case .installSnapshot(let snapshot):
      delay(below: 300_000_000) { [unowned self] in install(snapshot) }
    }
  }

  // MARK: Helper threads

  /// Most helper threads are done at once, some take longer.
  func delay(below span: Int, _ work: @escaping () -> Void) {
    if world.random.below(3) > 0 { return work() }
    let time = Int64(world.random.below(span))
    delayed.append((world.now + time, work))
    world.agenda.add(.turn(host: host.place, process: process), at: world.now + time)
  }

  private func endDelayedWork() {
    if delayed.isEmpty { return }
    let due = delayed.filter { $0.at <= world.now }
    delayed.removeAll { $0.at <= world.now }
    for each in due { each.work() }
  }

  /// The snapshot of a leader takes the place of everything this member had.
  private func install(_ snapshot: RaftSnapshot) {
    let index = snapshot.metadata.index
    guard let store = host.receivedStores[index] else {
      finding("\(name): no store for the snapshot at \(index)")
    }
    expect(
      backend.consistentIndex < index,
      "\(name): the store of \(backend.consistentIndex) gives way to an older one")
    let isKept = !replica.history.isSupersededBySnapshot
    backend.load(store)
    isCommitScheduled = false
    install(snapshot, with: backend)
    comparison.hashes.noticeSnapshot()
    if let writes = world.accidents?.writes {
      let former = exchange(&tip, with: writes.opened(stateMachine.store, by: name))
      if isKept { world.count(.storeQuarantined) }
      return writes.replaced(former, by: tip, isKept: isKept, of: name)
    }
    let expected = world.truth.revision(afterIndex: backend.consistentIndex)
    expect(
      stateMachine.store.currentRevision == expected,
      "\(name) is at \(stateMachine.store.currentRevision) after the snapshot at \(index), not \(expected)")
  }

  private func install(_ snapshot: RaftSnapshot, with backend: any Backend) {
    do {
      try replica.install(snapshot, LoadedSnapshot(backend: backend, options: stateMachine.lessor.options))
    } catch { finding("\(name): the snapshot's tree cannot be read: \(error)") }
    world.count(.snapshotInstalled)
  }

  // MARK: Messages

  private func send(_ message: RaftMessage) {
    remember(message)
    if message.type == .app, message.to == node.witness, world.hasOneHistory {
      roleChecker.sent(toWitness: message, by: self)
    }
    guard message.type == .snap else { return world.send(message, from: host, store: nil) }
    replica.sendingSnapshot()
    replica.captureState(for: MemberID(message.to)) { [unowned self] captured in
      var message = message
      message.snapshot = captured.snapshot
      world.send(message, from: host, store: captured.view)
    }
  }

  /// Remembers what cannot be taken back once it has left.
  private func remember(_ message: RaftMessage) {
    switch message.type {
    case .prop, .readIndex, .preVote, .preVoteResp: return
    case .vote:
      host.promise.spoke(term: message.term)
      if host.promise.term == message.term { host.promise.vote = id.rawValue }
    case .voteResp:
      host.promise.spoke(term: message.term)
      if !message.reject, host.promise.term == message.term { host.promise.vote = message.to }
    case .appResp:
      host.promise.spoke(term: message.term)
      if !message.reject, host.promise.term == message.term {
        host.promise.acknowledged = max(host.promise.acknowledged, message.index)
      }
    default: host.promise.spoke(term: message.term)
    }
  }

  func receive(_ message: RaftMessage, store: (any FrozenView)?) {
    if message.type == .snap, !host.isWitness, let store {
      host.receivedStores[message.snapshot.metadata.index] = store
    }
    let match: UInt64? = world.plan.hasWitness ? RoleChecker.match(of: message.from, at: self) : nil
    let wasLeader: Bool = isLeader
    do throws(RaftError) {
      try replica.receive(message, now: now)
      if world.hasOneHistory {
        roleChecker.received(message, by: self, wasLeader: wasLeader, formerMatch: match)
      }
    } catch {
      if error == .logCutShort {
        invariant(!world.hasOneHistory, "\(id.hex): \(error)")
        return world.stop(host, for: Damage("\(error)", isLogLost: true))
      }
    }
    wake()
  }

  // MARK: Slices of long work

  /// Most turns write no slice, so that much happens in the middle of a deletion. After any slice the store may be asked to
  /// commit or for a snapshot, and the process may end.
  private func continueDeletions() {
    guard stateMachine.store.isDeleting, world.random.below(3) == 0, replica.continueDeletions() else { return }
    world.count(.deletionSliced)
    if world.isHealing { return }
    switch world.random.below(40) {
    case 0...4: backend.seal()
    case 5:
      world.count(.snapshotInDeletion)
      replica.captureState { [unowned self] in check($0) }
    case 6:
      world.count(.killedInDeletion)
      backend.seal()
      world.agenda.add(.kill(host: host.place, process: process), at: world.now)
    default: break
    }
  }

  private func check(_ captured: CapturedState) {
    let copy: MemoryStore = MemoryStore()
    copy.load(captured.view)
    let index: UInt64 = captured.snapshot.metadata.index
    let revision: Int64 = Store(backend: copy, leases: NoLeases()).currentRevision
    expect(
      revision == world.truth.revision(afterIndex: index),
      "\(name): the snapshot at \(index) has revision \(revision)")
  }

  private func catchWatchersUp() {
    guard stateMachine.hub.hasCatchingUp else { return }
    stateMachine.hub.catchUp(from: stateMachine.store, into: &stateMachine.hub.output)
    if stateMachine.hub.hasCatchingUp { scheduleTurn(after: 1_000_000) }
  }

  private func compactSlice() {
    guard stateMachine.store.isCompacting else { return }
    if comparison.hashes.step() { return scheduleTurn(after: 1_000_000) }
    let rows = 1 + world.random.below(40)
    switch stateMachine.store.compactSlice(batchRows: rows) {
    case .idle, .waitingForBackend, .waitingForReaders: return
    case .working, .finished: scheduleTurn(after: 1_000_000)
    }
  }
}
