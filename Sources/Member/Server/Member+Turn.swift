import Base
import Config
import Event
import Platform
import Raft
import Replica
import Services
import StateMachine
import Storage
import Transport
import Wire

// One turn of the loop: requests that gathered are proposed, written, applied and replied to together.

/// Work that another thread gives to the loop.
typealias LoopTask = @Sendable (Member) -> Void

extension Member {
  /// Handles reports and tasks of other threads.
  func handleWake() {
    driver.receiveReports()
    services.maintenance.finishDefragment()
    for task in driver.loopTasks.takeAll() { task(self) }
  }

  /// Called at the end of each turn of the loop.
  func endTurn() {
    let replica = driver.replica
    if exit == nil {
      services.renewals.step()
      driver.run()
      settleGracefulExit()
      requests.responder.scheduler.step()
      catchWatchersUp()
      // Before the next slice of a compaction, which may remove key-value pairs that events need.
      services.watch.deliver()
      housekeeping.compactions.step(hasWaitingCallers: replica.hasWaitingCallers)
      services.hashes.step()
      if driver.store.pendingOperations >= settings.backendBatch.limit
        || driver.store.pendingBytes >= Limits.Store.batchBytes
      {
        driver.store.seal()
      }
    }
    services.watch.deliver()
    v2API?.watches.deliver()
    services.locks.settle()
    services.updateHealth(isStalled: replica.isStalled)
    clients.server.flush()
    peers.server.flush()
    driver.store.endTurn()
    requests.responder.endTurn()
    // Requests made after `driver.run` must not wait for the next event of the loop.
    if replica.hasWork, exit == nil { loop.post {} }
  }

  private func catchWatchersUp() {
    let hub = stateMachine.hub
    guard hub.hasCatchingUp else { return }
    hub.catchUp(from: stateMachine.store, into: &hub.output)
    if hub.hasCatchingUp { loop.post {} }
  }
}

// MARK: - Events of the replica

extension Member: ReplicaDriverOwner {
  func send(_ messages: [RaftMessage]) { self.messages.send(messages) }

  func becameLeader() {
    peers.appendStats.becameLeader(driver.id, wall: loop.wallNanoseconds, clock: loop.clock)
  }

  func leaderChanged() {
    peers.heartbeats.reset()
    peers.leader.abandon()
    backups?.leaderChanged()
    if driver.leaderID != 0 { metrics.leaderChanges += 1 }
  }

  func applied(_ entry: AppliedEntry) {
    backups?.applied(entry.entry)
    if let verdict = entry.applied.change, verdict.isAccepted { changed(verdict.change) }
    changeLog.applied(entry.applied, entry.entry)
    if case .failed(let status) = entry.applied.result {
      if status == .noSpace { housekeeping.space.exceededByOthers() }
      if status == .unreadableEntry { log(.error, "an entry of the log is no request and was passed over") }
    }
    if entry.isFirstOfTerm, driver.isLeader { housekeeping.becameLeader() }
  }

  /// Follows an applied change of members: updates the links, and ends this member if it was removed.
  private func changed(_ change: ConfChange) {
    let id = MemberID(change.nodeID)
    let record = stateMachine.membership[id]
    changeLog.changed(change, record)
    if id != driver.id { return messages.changed(id, record) }
    // Waits an election timeout before the end: the others must learn of the removal, from this member if it leads.
    if change.type == .removeNode {
      housekeeping.once(after: settings.electionTimeout) { [unowned self] in stop(.removed) }
    }
  }

  func measured(_ entry: AppliedEntry, took: TimeSpan) {
    costs.record(entry.applied, entry.entry, changes: stateMachine.changes, took: took)
  }

  func finishedApplying() {
    backups?.finishedApplying()
    changeLog.finishedApplying()
    housekeeping.finishedApplying()
  }

  func snapshotInstalled() {
    messages.linkPeers()
    changeLog.installed()
  }

  func logSpaceChanged(_ space: LogSpace) { housekeeping.space.logSpaceChanged(space) }

  func diskFailed() { stop(.failure) }
}
