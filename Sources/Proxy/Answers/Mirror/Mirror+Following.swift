import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

// Following: one watch stream brings every change.

extension Mirror {
  /// Opens the watch, after a verification if one is due.
  func resume(now: Instant) {
    guard lineage.isDoubted else { return openWatch(now: now) }
    // A confirmation from the time of loading must not pass for a part of the verification.
    if lineage.verification == nil { reads.requeue() }
    if !reads.isBusy { confirm(now: now) }
  }

  func openWatch(now: Instant) {
    if stall.takeReload(at: store.currentRevision, now: now) {
      effects.append(.skipsChanges(after: store.currentRevision))
      return beginCopy(now: now)
    }
    closeWatch()
    let ranges = options.coverage.ranges
    let watch = UpstreamWatch(
      number: nextNumber(), ranges: ranges.count, after: store.currentRevision, now: now)
    upstream = watch
    let requests = ranges.map {
      WatchCreateRequest(
        key: $0.key, rangeEnd: $0.rangeEnd, startRevision: store.currentRevision + 1, fragment: true)
    }
    effects.append(.openWatch(requests, stream: watch.number))
  }

  func closeWatch() {
    if let old = upstream.take() { effects.append(.closeWatch(stream: old.number)) }
  }

  /// A message of the watch stream.
  package func receive(_ reply: WatchResponse, from stream: UInt64, now: Instant) {
    defer { settleReads(now: now) }
    if reply.canceled || reply.compactRevision != 0 { applyBeforeEnd(of: stream, now: now) }
    guard upstream?.number == stream, let result = upstream?.receive(reply, now: now) else { return }
    switch result {
    case .received:
      // Go's gRPC proxy makes up headers without a cluster.
      if let header = reply.header, header.clusterID != 0 { lastHeader = header }
      retries.reset()
      applyComplete(now: now)
      requestProgressIfNeeded(now: now)
    case .compacted where reply.cancelReason == Self.historyChangedReason:
      leaveHistory(because: "the proxy behind this one has reported it", now: now)
    case .compacted: beginCopy(now: now)
    case .failed:
      closeWatch()
      watchFailed(isRefusal: RPCStatus.needsOperator(reply.cancelReason), now: now)
    }
  }

  /// The stream has ended, or could not be opened. Another begins at the next revision.
  package func watchEnded(stream: UInt64, isRefusal: Bool = false, now: Instant) {
    applyBeforeEnd(of: stream, now: now)
    guard upstream?.number == stream else { return }
    upstream = nil
    watchFailed(isRefusal: isRefusal, now: now)
  }

  private func watchFailed(isRefusal: Bool, now: Instant) {
    if !isRefusal { stall.watchFailed(at: store.currentRevision, now: now) }
    doubt()
    pause(now: now, isRefusal: isRefusal)
  }

  /// Continues with the revisions that have waited for the disk. False if there are none, or they still wait.
  func applyFetched(now: Instant) -> Bool {
    guard upstream?.fetch?.wait.isPending == false else { return false }
    applyComplete(now: now)
    settleReads(now: now)
    return true
  }

  /// Revisions that wait for the disk must not be dropped with their stream, because the cluster may never send them again.
  private func applyBeforeEnd(of stream: UInt64, now: Instant) {
    guard upstream?.number == stream, upstream?.fetch.take() != nil else { return }
    applyComplete(mayWait: false, now: now)
  }

  /// True if watchers need previous records for the next revision that are not in memory. Those of later revisions are fetched with them.
  private func waitsForPreviousRecords(now: Instant) -> Bool {
    guard store.isCold || upstream?.fetch != nil else { return false }
    if upstream?.fetch?.wait.isPending == true { return true }
    let (wait, rounds, since): (DiskWait, Int, Instant) = upstream?.fetch.take() ?? (DiskWait(), 0, now)
    guard rounds < Limits.DiskReads.rounds, hub.hasPreviousReaders,
      !store.hasRows(replacedBy: upstream?.nextEvents ?? [], wait)
    else { return false }
    for event in upstream?.upcomingEvents(Limits.DiskReads.aheadRows) ?? []
    where wait.requestedBytes < Limits.DiskReads.aheadBytes {
      _ = store.hasRows(replacedBy: [event], wait)
    }
    upstream?.fetch = (wait, rounds + 1, since)
    return true
  }

  private func applyComplete(mayWait: Bool = true, now: Instant) {
    var changes: [Change] = []
    while true {
      if mayWait, waitsForPreviousRecords(now: now) { return }
      guard let events = upstream?.removeNext() else { break }
      changes.removeAll(keepingCapacity: true)
      let before = store.currentRevision
      guard store.follow(events, into: &changes) else {
        let revision = events.first?.kv?.modRevision ?? 0
        return discardState(because: "the changes of revision \(revision) do not follow \(before)", now: now)
      }
      // One key stands for a revision, so that a large transaction does not displace the others.
      if let last = changes.last {
        lineage.recent.note(last.key, at: store.currentRevision, isDeletion: last.isDelete)
      }
      hub.publish(changes, into: &hub.output)
      stall.watchDelivered()
    }
    guard let complete = upstream?.complete, complete > store.currentRevision else { return }
    store.follow(to: complete)
    hub.follow(to: complete)
  }

  /// The owner must pause the watch stream while this is true, or the changes would collect in memory. `endTurn` updates it.
  package var isWaitingForDisk: Bool {
    upkeep.waitsForDiskSince != nil
      || upstream?.fetch != nil && upstream?.pendingBytes ?? 0 > Limits.DiskReads.aheadBytes
  }

  /// The disk is full or very slow. The mirror's watchers would get no events, so members must serve them.
  package func isStalled(now: Instant) -> Bool {
    (upkeep.waitsForDiskSince ?? upstream?.fetch?.since).map { now - $0 >= Limits.Mirror.diskWaitTime } ?? false
  }

  /// Asks how far the watchers are, if events or reads wait for ranges without changes.
  func requestProgressIfNeeded(now: Instant) {
    guard let upstream, upstream.isCreated, trustsProgress, !isWaitingForDisk else { return }
    guard upstream.hasIncomplete || isBehind && !options.hasAllRevisions else { return }
    if let last = upstream.progressRequestedAt, now - last < Limits.Mirror.progressInterval { return }
    self.upstream?.progressRequestedAt = now
    effects.append(.requestProgress(stream: upstream.number))
  }

  /// There is a connection to a member again: verifies the copy, tries at once what failed, and finds out how new the state is.
  package func memberConnected(now: Instant) {
    guard state != .stopped else { return }
    // A watch that no member has created yet may reach the new one.
    if upstream?.isCreated == false { closeWatch() }
    doubt()
    if retries.retryAt != nil { retry(now: now) }
    if !reads.isBusy { confirm(now: now) }
  }

  func pause(now: Instant, isRefusal: Bool = false) { retries.failed(at: now, isRefusal: isRefusal) }

  /// Tries again what failed: the pause is over.
  func retry(now: Instant) {
    retries.endPause()
    switch state {
    case .following: if upstream == nil { resume(now: now) }
    case .loading:
      if copy == nil { return beginCopy(now: now) }
      copy?.isPausing = false
      fetchNextPage()
    case .stopped: break
    }
  }
}
