import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdJoinHost
import EtcdMVCC
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdRecovery
import EtcdReplica
import EtcdServices
import EtcdStartPlan
import EtcdStateMachine
import EtcdTimes
import EtcdTransport
import EtcdV2Tree
import EtcdWatchers
import EtcdWire

// One turn of the loop: requests that gathered are proposed, written, applied and replied to together.

extension Member {
  /// Handles the reports and results of other threads.
  func handleWake() {
    driver.receiveReports(handle)
    context.completions.deliver()
  }

  /// Called at the end of each turn of the loop.
  func endTurn() {
    let replica = driver.replica
    if let verdict = peers.input.verdict, exit == nil { follow(verdict) }
    if let join, let next = join.departure { stop(next == .removed ? .removed : .departed, then: next) }
    if orders?.hasHandover == true { stop(.departed, then: handover) }
    if let reason = checks.history.reasonToStop { giveUp(reason) }
    if checks.repair.damage != nil { stop(.damaged) }
    if exit == nil {
      services.sendRenewals()
      driver.run(apply: applyCommitted, handle)
      proveCurrent(now: loop.now)
      settleGracefulExit()
      requests.responder.scheduler.step()
      catchWatchersUp()
      // Before the next slice of a compaction, which may remove key-value pairs that events need.
      services.deliverEvents()
      requests.compactions.step(hasWaitingCallers: replica.hasWaitingCallers)
      services.ledger.trimmer.step()
      requests.admission.resumeWrites(now: loop.now)
      hashes.step()
      housekeeping.commitIfFull()
    }
    services.deliverEvents()
    v2API?.deliverEvents()
    services.settle(canServe: replica.canServe)
    ports.clients.flush()
    ports.peers.flush()
    driver.store.endTurn()
    requests.responder.endTurn()
    // Requests made after `driver.run` must not wait for the next event of the loop.
    if replica.hasWork, exit == nil { loop.post {} }
  }

  private func follow(_ verdict: PeerInput.Verdict) {
    switch verdict {
    case .removed: stop(.removed)
    case .secondWitness: stop(.failure)
    case .lostData(let damage, _) where checks.repair.isPossible: checks.repair.begin(damage)
    case .lostData(let damage, let advice):
      log(.critical, "\(damage.reason). \(advice)")
      giveUp("\(damage.reason). \(advice)")
    }
  }

  private func catchWatchersUp() {
    let hub = stateMachine.hub
    guard hub.hasCatchingUp else { return }
    hub.catchUp(from: stateMachine.store, into: &hub.output)
    if hub.hasCatchingUp, !stateMachine.store.isHistoryWaitingForDisk { loop.post {} }
  }

  // MARK: Entries

  /// Applies the committed entries, and gives each caller its result.
  private func applyCommitted(now: Instant, deadline: Instant) {
    guard driver.replica.hasCommitted else { return }
    // An entry may take long. Followers must hear of its commit first, or they would apply it only after this member.
    ports.peers.flush()
    stateMachine.v2.unixNow = loop.wallNanoseconds
    var began: Instant = loop.clock
    proveCurrent(now: began)
    while let entry = driver.replica.applyNext(now: now) {
      applied(entry)
      driver.traces?.applied(id: entry.applied.requestID, since: began)
      if case .failed = entry.applied.result {
        requests.answerOrRetry(entry)
      } else {
        entry.caller?.applied(entry.applied.result)
      }
      let end: Instant = loop.clock
      costs.record(entry.applied, entry.entry, changes: stateMachine.changes, took: end - began)
      began = end
      if end > deadline { driver.replica.pauseApplying(now: now) }
    }
    backups?.finishedApplying()
    changeLog.finishedApplying()
    recorder?.finishedApplying()
    housekeeping.finishedApplying()
  }

  private func applied(_ entry: AppliedEntry) {
    if entry.isFirstOfTerm, let time: Int64 = driver.replica.proveCurrent(before: entry.entry) {
      noteCurrent(through: entry.entry.index - 1, asOf: time)
    }
    backups?.applied(entry)
    if entry.entry.isCompaction { checks.applied(compaction: entry) }
    if let verdict = entry.applied.change, verdict.isAccepted {
      changed(verdict.change, leavesOneVoter: entry.leavesOneVoter)
    }
    changeLog.applied(entry.applied, entry.entry)
    recorder?.applied(entry)
    if entry.applied.exceedsQuota { requests.admission.exceededByOthers() }
    if case .failed(.unreadableEntry) = entry.applied.result {
      log(.error, "an entry of the log is no request and was passed over")
    }
    if entry.isFirstOfTerm, driver.isLeader { housekeeping.becameLeader() }
  }

  private func proveCurrent(now: Instant) {
    guard let time: Int64 = driver.replica.proveCurrent(now: now, wall: loop.wallNanoseconds) else { return }
    noteCurrent(through: driver.appliedIndex, asOf: time)
  }

  private func noteCurrent(through index: UInt64, asOf time: Int64) {
    backups?.noteCurrent(
      CommitTimes.Point(index: index, revision: stateMachine.store.currentRevision, time: time))
    recorder?.events.noteCurrent(asOf: time)
  }

  /// Follows an applied change of members: updates the links, and ends this member if it was removed.
  private func changed(_ change: ConfChange, leavesOneVoter: Bool) {
    let id = MemberID(change.nodeID)
    let record = stateMachine.membership[id]
    changeLog.changed(change, record)
    if id != driver.id { return peers.changed(id, record) }
    if change.type == .removeNode { abandonJournal() }
    // Waits an election timeout before the end: the others must learn of the removal, from this member if it leads.
    // A single remaining voter needs this member's vote until it has applied the removal too, which it then reports.
    if change.type == .removeNode, !leavesOneVoter {
      housekeeping.once(after: settings.electionTimeout) { [unowned self] in stop(.removed) }
    }
  }

  // MARK: Events of the replica

  func handle(_ event: ReplicaDriver.Event) {
    switch event {
    case .send(let messages): peers.send(messages)
    case .becameLeader:
      driver.replica.noteElection(wall: loop.wallNanoseconds)
      peers.input.appendStats.becameLeader(driver.id, wall: loop.wallNanoseconds, clock: loop.clock)
    case .leaderChanged:
      peers.leaderChanged()
      housekeeping.space.alarms.leaderChanged(to: MemberID(driver.leaderID))
      if driver.leaderID != 0 { context.metrics.leaderChanges += 1 }
    case .snapshotInstalled:
      peers.linkPeers()
      changeLog.installed()
      recorder?.installed()
      backups?.installed()
      hashes.ofCompactions.noticeSnapshot()
    case .logSpace(let space): housekeeping.space.logSpaceChanged(space)
    case .diskFailed: stop(.failure)
    }
  }
}
