import EtcdBase

extension WatchHub {
  /// True while a watcher is behind and can receive events, or watchers of closed streams remain. Then call `catchUp`
  /// again soon.
  package var hasCatchingUp: Bool { batch != nil || queue.first >= 0 || !settled.isEmpty || !closing.isEmpty }

  /// Does one step for watchers that are behind, within the bounds of `slice`. All of them share one scan of the history.
  ///
  /// Every revision must have been passed to `publish` before. As etcd 3.4: syncWatchers.
  package func catchUp(from history: some ChangeHistory, into output: inout WatchOutput) {
    if !closing.isEmpty { removeClosingWatchers() }
    // Gathering cancels the members that the compaction has overtaken.
    if let batch, batch.start < compactedRevision, !(disk.pins > 0 && history.hasRows(from: batch.start)) {
      dissolveBatch(enqueue)
    }
    if batch == nil, queue.first >= 0 { batch = WatchBatch(goal: revision, seed: random.next()) }
    if let batch {
      if batch.stage == .gathering { gather(batch, from: history, into: &output) }
      if batch.memberCount > 0 { serve(batch, from: history, into: &output) }
    }
    if let batch, batch.memberCount == 0, batch.stage != .gathering { self.batch = nil }
    if batch == nil, queue.first < 0 { disk.hasDelayedHistory = false }
    settleProgress(into: &output)
  }

  /// The store has removed everything below `revision`. Watchers that still need it are cancelled when they are next
  /// served.
  package func compacted(to revision: Int64) {
    if disk.hasDelayedHistory { pinHistory(through: revision) }
    compactedRevision = max(compactedRevision, revision)
  }

  /// A leader's snapshot has replaced the store. Every watcher continues where it was, without gap or repetition. As
  /// etcd 3.4: watchableStore.Restore, without its step back in time (fixed in 3.4.25).
  package func restored(revision newRevision: Int64, compactedRevision newCompacted: Int64) {
    dissolveBatch(enqueue)
    forEachCatchingUp { watcher, _ in unpinHistory(watcher) }
    let seen = revision
    revision = newRevision
    compactedRevision = newCompacted
    for stream in streams.indices { streams[stream].latestStart = max(streams[stream].latestStart, seen + 1) }
    for slot in watchers.indices where watchers[slot].entry >= 0 && watchers[slot].state == .synced {
      watchers[slot].nextRevision = max(watchers[slot].nextRevision, seen + 1)
      if watchers[slot].nextRevision <= newRevision { fallBehind(Int32(slot), at: seen + 1) }
    }
  }

  // MARK: Members of the batch

  private func gather(_ batch: WatchBatch, from history: some ChangeHistory, into output: inout WatchOutput) {
    var isOpen: Bool {
      queue.first >= 0 && batch.memberCount < slice.batchSize && batch.selection.candidates > 0
    }
    for _ in 0..<slice.watchers where isOpen {
      batch.selection.candidates -= 1
      let watcher: Int32 = queue.first
      let it: Watcher = watchers[Int(watcher)]
      let isPaused: Bool = streams[Int(it.stream)].isPaused
      if !isPaused, it.nextRevision < compactedRevision,
        !(it.pinsHistory && history.hasRows(from: it.nextRevision))
      {
        cancel(watcher, as: .compacted(compactedRevision), into: &output)
        continue
      }
      unlink(watcher, from: &queue)
      if isPaused {
        park(watcher)
      } else if it.nextRevision > revision {
        becomeSynced(watcher)
      } else if it.nextRevision <= batch.selection.above {
        enqueue(watcher)
      } else {
        join(batch, watcher)
      }
    }
    if isOpen { return }
    (batch.stage, batch.position) = (.scanning, Revision(main: batch.start))
  }

  private func join(_ batch: WatchBatch, _ watcher: Int32) {
    let it: Watcher = watchers[Int(watcher)]
    let cohort: Int = batch.cohort(like: it.entry, of: index, options: it.options.ofEvents)
    watchers[Int(watcher)].state = .batched
    watchers[Int(watcher)].mark = Int32(cohort)
    link(watcher, to: &batch.cohorts[cohort].members)
    batch.cohorts[cohort].earliest = min(batch.cohorts[cohort].earliest, it.nextRevision)
    batch.start = min(batch.start, it.nextRevision)
    batch.memberCount += 1
  }

  /// The caller gives the watcher its next state.
  func leaveBatch(_ watcher: Int32) {
    guard let batch else { broken("a batched watcher without a batch") }
    let it: Watcher = watchers[Int(watcher)]
    if batch.cursor == watcher { batch.cursor = it.next }
    unlink(watcher, from: &batch.cohorts[Int(it.mark)].members)
    watchers[Int(watcher)].mark = -1
    watchers[Int(watcher)].nextRevision = max(it.nextRevision, batch.start)
    batch.memberCount -= 1
  }

  func dissolve(_ cohort: Int, of batch: WatchBatch, _ place: (Int32) -> Void) {
    while batch.cohorts[cohort].members.first >= 0 {
      let watcher: Int32 = batch.cohorts[cohort].members.first
      leaveBatch(watcher)
      place(watcher)
    }
  }

  /// Ends the batch. `place` gives each member its next state.
  func dissolveBatch(_ place: (Int32) -> Void) {
    guard let batch else { return }
    for cohort in batch.cohorts.indices { dissolve(cohort, of: batch, place) }
    self.batch = nil
  }

  func cancel(_ watcher: Int32, as kind: WatchDelivery.Kind, into output: inout WatchOutput) {
    let it: Watcher = watchers[Int(watcher)]
    output.deliveries.append(
      WatchDelivery(
        stream: StreamID(Int(it.stream)), watchID: it.watchID, revision: 0, kind: kind, options: it.options,
        picks: 0..<0))
    remove(watcher)
  }

  func becomeSynced(_ watcher: Int32) {
    countCaughtUp(watcher)
    watchers[Int(watcher)].state = .synced
  }
}
