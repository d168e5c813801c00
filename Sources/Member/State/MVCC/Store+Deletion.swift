import EtcdBackend
import EtcdBase
import EtcdWatchers
import EtcdWire

// Large deletions take effect at once, and write their rows in slices while later transactions go on.
//
// The backend takes rows in order only, so those of later transactions wait in memory. It commits nothing until the last row is
// there: a crash leaves the store before the deletion, and the log has the rest. Compactions, hashes and watchers that need these
// rows wait too. In the end the rows are the same as those of a deletion in one step.

/// Rows that wait behind a deferred deletion, in order.
struct WaitingRows {
  struct Row {
    let revision: Revision
    let isTombstone: Bool
    var record: Bytes

    /// The work of writing this row, counted in tombstones.
    var cost: Int { 1 + record.count / Limits.Range.rowBytes }
  }

  private var rows: [Row] = []
  private var removedCount: Int = 0
  /// Extra work that the next slice does for the rows that came since the last one. Otherwise writes could outrun the deletion.
  var owedWork: Int = 0
  /// The keys of all range deletions since `Store.endBurst`.
  var burstKeys: Int = 0

  let wait: DiskWait = DiskWait()

  var first: Row? { removedCount < rows.count ? rows[removedCount] : nil }

  /// Nil if the row lies before those that wait.
  func record(at revision: Revision) -> Bytes? {
    guard removedCount < rows.count, revision >= rows[removedCount].revision else { return nil }
    return rows[rows.lowerBound { $0.revision < revision }].record
  }

  mutating func append(_ row: Row) {
    rows.append(row)
    owedWork += 1 + row.record.count / Limits.Store.waitingBytesPerDeletedKey
  }

  mutating func removeFirst() {
    rows[removedCount].record = []
    removedCount += 1
    if removedCount == rows.count { (rows, removedCount) = ([], 0) }
  }
}

extension Store {
  /// The last revision that has all its rows in the backend.
  package var completeRevision: Int64 {
    min(
      index.deferred.first?.revision.main ?? .max, waitingRows.first?.revision.main ?? .max, currentRevision + 1
    ) - 1
  }

  /// Later writes have made the next slice as long as it should get. Further ones should wait for it.
  package var isSliceFull: Bool { isDeleting && waitingRows.owedWork > Limits.Store.deletionSliceKeys }

  /// Writes one slice of rows.
  package func continueDeletions() {
    if isDeletionWaitingForDisk { return }
    writeRows(
      budget: min(deletionSlice, Limits.Store.deletionSliceKeys) + exchange(&waitingRows.owedWork, with: 0),
      waitingRows.wait)
  }

  package var isDeletionWaitingForDisk: Bool { waitingRows.wait.isPending }

  /// Writes all rows at once. For a member that stops, and for tools.
  package func finishDeletions() { while isDeleting { writeRows(budget: Limits.Store.deletionSliceKeys, nil) } }

  private func writeRows(budget: Int, _ wait: DiskWait?) {
    var left: Int = budget
    while left > 0 {
      let deletion: Revision? = index.deferred.first?.revision
      if let row: WaitingRows.Row = waitingRows.first, deletion.map({ row.revision < $0 }) ?? true {
        backend.appendRow(row.revision, isTombstone: row.isTombstone, record: row.record)
        waitingRows.removeFirst()
        left -= row.cost
      } else if deletion != nil {
        if isCold, let wait { left = keysInMemory(among: left, wait) }
        if left > 0 { left -= index.continueDeletion(budget: left) { write($0) } }
      } else {
        break
      }
    }
    if index.deferred.isEmpty, waitingRows.first == nil { setDeleting(false) }
  }

  /// The number of next keys that can be deleted without waiting for the disk. Detaching a key from its lease reads its row.
  private func keysInMemory(among count: Int, _ wait: DiskWait) -> Int {
    let deletion: DeferredDeletion = index.deferred[0]
    guard deletion.listed == nil else { return count }
    var readable: Int = count
    for (place, record) in index.records(from: deletion.next).prefix(count).enumerated()
    where record.isLeased && place - readable < Limits.DiskReads.aheadRows && deletion.covers(record) {
      if !isInMemory(record.modified, wait) { readable = min(readable, place) }
    }
    return readable
  }

  private func write(_ tombstone: KeyIndex.Tombstone) {
    if let put: Revision = tombstone.leasedPut { detach(tombstone.key, recordAt: put) }
    backend.appendRow(
      tombstone.revision, isTombstone: true, record: KeyValue(key: Bytes(tombstone.key)).encoded())
  }

  private func setDeleting(_ isDeleting: Bool) {
    self.isDeleting = isDeleting
    if !isDeleting { waitingRows.owedWork = 0 }
    backend.holdsCommits = isDeleting
  }

  // MARK: In a transaction

  /// True if a deletion of so many keys is too much for one step. The more a transaction has changed, the smaller ones it defers.
  func mustDefer(_ count: Int) -> Bool { count > deletionSlice / (1 + txnChanges / deletionSlice * 15) }

  /// Counts the deletion of a range. Returns true if it should be deferred although it fits into one step, because later entries wait behind
  /// a whole series of them.
  func isDeferredInBurst(_ count: Int) -> Bool {
    waitingRows.burstKeys += count
    return waitingRows.burstKeys / Limits.Store.burstSlices > deletionSlice
      && count > deletionSlice / Limits.Store.burstSlices
      && index.deferred.count < Limits.Store.burstDeletions
  }

  /// Call it when no committed entry and no row is waiting.
  package func endBurst() { waitingRows.burstKeys = 0 }

  /// Adds a deletion that the index has deferred to the current transaction.
  func add(_ deletion: DeferredDeletion) {
    txnChanges += deletion.count
    let known: ClosedRange<Key> = deferredSpan ?? deletion.span
    deferredSpan =
      min(known.lowerBound, deletion.span.lowerBound)...max(known.upperBound, deletion.span.upperBound)
    setDeleting(true)
  }

  func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) {
    guard isDeleting else { return backend.appendRow(revision, isTombstone: isTombstone, record: record) }
    waitingRows.append(WaitingRows.Row(revision: revision, isTombstone: isTombstone, record: record))
  }
}
