import EtcdBase

// One slice of the history for a batch: its events are found for each cohort, and then given to each member.

extension WatchHub {
  func serve(_ batch: WatchBatch, from history: some ChangeHistory, into output: inout WatchOutput) {
    if batch.stage == .scanning || batch.stage == .finishingRevision { scan(history, for: batch) }
    guard batch.stage == .delivering, deliver(batch, into: &output) else { return }
    (batch.stage, batch.start) = (.scanning, batch.position.main)
    if batch.start > revision {
      dissolveBatch(becomeSynced)
    } else if batch.start > batch.goal, queue.first >= 0 {
      dissolveBatch(enqueue)
    } else {
      giveWayIfSlow(batch)
    }
  }

  // MARK: Scanning

  private func scan(_ history: some ChangeHistory, for batch: WatchBatch) {
    let end: Int64 = min(revision, history.completeRevision)
    guard batch.position.main <= end, !history.isHistoryWaitingForDisk else { return }
    let from: Revision = batch.position
    let endsWithRevision: Bool = batch.stage == .finishingRevision
    let begun = batch.interrupted.take() ?? (0, 0, from.main, batch.heldBytes + Limits.Watch.sliceBytes)
    let byteBound: Int = begun.byteBound
    var (rows, events, last): (Int, Int, Int64) = (begun.rows, begun.events, begun.last)
    (batch.stage, batch.position) = (.delivering, Revision(main: end + 1))
    var lacksPrevious: Revision?
    let lacksRow: Revision? = history.scanInMemory(from: from, through: end) { change in
      let isFull: Bool = rows >= slice.rows || events >= slice.events || batch.heldBytes >= byteBound
      if change.revision.main != last, isFull || endsWithRevision {
        batch.position = Revision(main: change.revision.main)
        return false
      }
      if isFull {
        (batch.stage, batch.position) = (.finishingRevision, change.revision)
        return false
      }
      if history.isCold, !hasPreviousRecord(of: change, in: history, for: batch) {
        lacksPrevious = change.revision
        return false
      }
      (rows, last) = (rows + 1, change.revision.main)
      events += collect(change, from: history, for: batch)
      return true
    }
    if let lacksPrevious { fetchPreviousRecords(from: lacksPrevious, through: end, in: history, for: batch) }
    if let next: Revision = lacksRow ?? lacksPrevious {
      (batch.stage, batch.position) = (endsWithRevision ? .finishingRevision : .scanning, next)
      (batch.interrupted, disk.hasDelayedHistory) = ((rows, events, last, byteBound), true)
      batch.recentDiskWaits += 1
    }
    if batch.stage == .delivering { beginCohort(of: batch) }
  }

  /// False if a cohort needs the record before this change, and that is not in memory.
  private func hasPreviousRecord(of change: StoredChange, in history: some ChangeHistory, for batch: WatchBatch)
    -> Bool
  {
    hits.removeAll(keepingCapacity: true)
    batch.index.match(change.key, into: &hits)
    return !hits.contains { readsPrevious(batch.cohorts[Int($0)].options) }
      || history.hasPreviousRecordInMemory(of: change.key, before: change.revision.main)
  }

  /// Previous records lie anywhere in the file, so many of them are fetched at once.
  private func fetchPreviousRecords(
    from: Revision, through: Int64, in history: some ChangeHistory, for batch: WatchBatch
  ) {
    var left: Int = Limits.DiskReads.aheadRows
    _ = history.scanInMemory(from: from, through: through) { change in
      _ = hasPreviousRecord(of: change, in: history, for: batch)
      left -= 1
      return left > 0
    }
  }

  /// Gives the event to the cohorts that want it. Returns the number of cohorts that watch its key.
  private func collect(_ stored: StoredChange, from history: some ChangeHistory, for batch: WatchBatch) -> Int {
    hits.removeAll(keepingCapacity: true)
    if stored.isDamaged, stored.key.isEmpty {
      hits += batch.cohorts.indices.map { Int32($0) }
    } else {
      batch.index.match(stored.key, into: &hits)
    }
    let main: Int64 = stored.revision.main
    var (plain, paired): (Bytes?, Bytes?) = (nil, nil)
    for hit in hits {
      let cohort: Int = Int(hit)
      let options: WatchOptions = batch.cohorts[cohort].options
      guard main >= batch.cohorts[cohort].earliest, batch.cohorts[cohort].members.first >= 0,
        !options.excludes(isDelete: stored.isDelete)
      else { continue }
      let wantsPair: Bool = options.contains(.previousPair)
      if wantsPair, paired == nil { paired = WatchEvent(stored.copied, history.previousRecord)?.encoded }
      if !wantsPair, plain == nil { plain = WatchEvent(stored.copied).encoded }
      batch.noteMatch(cohort)
      if !stored.isDamaged, let event: Bytes = wantsPair ? paired : plain {
        append(event, of: main, to: cohort, of: batch)
      } else {
        // The client may watch again from the revision in this message. It must be newer than the one that failed.
        fail(cohort, of: batch, at: main, as: .compacted(max(compactedRevision, main + 1)))
      }
    }
    return hits.count
  }

  /// All cohorts together hold at most one largest response. One that does not fit beside the others waits for the next batch.
  private func append(_ event: Bytes, of revision: Int64, to cohort: Int, of batch: WatchBatch) {
    if batch.heldBytes + event.count <= slice.responseBytes {
      batch.cohorts[cohort].append(event, of: revision)
      batch.heldBytes += event.count
    } else if batch.cohorts[cohort].bytes.count == batch.heldBytes {
      fail(cohort, of: batch, at: revision, as: .tooLarge)
    } else {
      batch.dropEvents(of: cohort)
      dissolve(cohort, of: batch, enqueue)
    }
  }

  private func fail(_ cohort: Int, of batch: WatchBatch, at revision: Int64, as kind: WatchDelivery.Kind) {
    batch.dropEvents(of: cohort)
    batch.cohorts[cohort].fault = (revision, kind)
    batch.cohorts[cohort].earliest = revision + 1
  }

  // MARK: Delivering

  /// Serves some members. True when all have the slice.
  private func deliver(_ batch: WatchBatch, into output: inout WatchOutput) -> Bool {
    var (served, bytes): (Int, Int) = (0, 0)
    while let cohort: Int = batch.matched.first {
      while batch.cursor >= 0 {
        if served >= slice.watchers || bytes >= Limits.Watch.sliceBytes { return false }
        let watcher: Int32 = batch.cursor
        batch.cursor = watchers[Int(watcher)].next
        served += 1
        bytes += deliver(cohort, of: batch, to: watcher, into: &output)
      }
      batch.dropEvents(of: cohort)
      (batch.cohorts[cohort].fault, batch.cohorts[cohort].isMatched) = (nil, false)
      batch.matched.removeFirst()
      beginCohort(of: batch)
    }
    batch.matched = []
    return true
  }

  private func beginCohort(of batch: WatchBatch) {
    batch.cursor = batch.matched.first.map { batch.cohorts[$0].members.first } ?? -1
  }

  /// Returns the bytes of the watcher's events.
  private func deliver(_ cohort: Int, of batch: WatchBatch, to watcher: Int32, into output: inout WatchOutput)
    -> Int
  {
    let it: Watcher = watchers[Int(watcher)]
    if streams[Int(it.stream)].isPaused {
      leaveBatch(watcher)
      park(watcher)
      return 0
    }
    if let fault = batch.cohorts[cohort].fault, it.nextRevision <= fault.revision {
      cancel(watcher, as: fault.kind, into: &output)
      return 0
    }
    guard let events: EncodedEvents = batch.cohorts[cohort].events(from: it.nextRevision) else { return 0 }
    watchers[Int(watcher)].nextRevision = batch.position.main
    watchers[Int(watcher)].isQuiet = false
    counters.events += UInt64(events.count)
    counters.pendingEvents += events.count
    // The header has the last revision of the slice, not that of the store. Clients such as APISIX resume from the header's
    // revision, and would skip the events of later slices.
    output.deliveries.append(
      WatchDelivery(
        stream: StreamID(Int(it.stream)), watchID: it.watchID, revision: batch.position.main - 1,
        kind: .history(output.encoded.count), options: it.options, picks: 0..<0))
    output.encoded.append(events)
    return events.bytes.count
  }
}
