import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdWatchers
import EtcdWire

// Compaction: a log entry requests it, and it runs in slices between other work.
//
// The index is compacted first, and drops what no reader at or above the revision can reach. Then the rows of that
// are removed in ascending order. The order matters: a crash may leave any prefix of the removals. If a row outlived
// the tombstone behind it, its key would exist again after the restart. All rows of a key are found in one slice, and
// so removed in one pass.

/// The result of one slice of compaction work.
package enum CompactionProgress: Equatable, Sendable {
  /// Nothing to do.
  case idle
  /// More to do; call again.
  case working
  /// The backend has to commit or fetch rows first, or a deletion has to write its rows. Call again later.
  case waitingForBackend
  /// Readers still need these rows. Call again later, or call `overridePins` first.
  case waitingForReaders
  /// The compaction at this revision is done. The reply to a *physical* one may be sent when the backend is durable.
  case finished(Int64)
}

extension Store {
  /// Schedules a compaction. `compactSlice` does the work. Reads below the revision are refused from now on. Errors:
  /// the revision is compacted already (including the same one twice) or in the future. As etcd 3.4: mvcc/kvstore.go,
  /// updateCompactRev.
  package func compact(at revision: Int64) throws(RPCStatus) {
    if revision <= compactRevision { throw .compacted }
    if revision > currentRevision { throw .futureRevision }
    compactRevision = revision
    backend.put(
      .meta, CompactionKey.scheduled, RevisionKey.encode(Revision(main: revision), isTombstone: false))
    backend.seal()
    compaction.schedule(revision)
  }

  package var isCompacting: Bool { !compaction.isIdle }
  /// The revision of the compaction that the next slice begins; nil if one is under way, or none waits.
  package var nextCompaction: Int64? { compaction.next }

  /// Does one slice of compaction work, a small fraction of a millisecond: about `Limits.Compaction.sliceKeys` keys
  /// of the index, or `batchRows` rows.
  ///
  /// - Parameter fetchesRows: in a cold store, a row is fetched before it is removed. The commit has to read its pages, and would do so one
  ///   after another while all later writes pile up behind it.
  package func compactSlice(batchRows: Int = Limits.Compaction.sliceRows, fetchesRows: Bool = true)
    -> CompactionProgress
  {
    if isDeleting { return .waitingForBackend }
    if let next = compaction.next {
      if !compaction.ignoresPins, isPinned(below: next) { return .waitingForReaders }
      compaction.ignoresPins = false
      compaction.removedBelow = next
    }
    compaction.begin()
    guard let cursor = compaction.cursor else { return .idle }
    if compaction.isRemoving { return removeRows(batchRows, fetchesRows: fetchesRows && isCold) }
    if cursor.isFinished { return finishCompaction(cursor.revision) }
    compactIndex(cursor)
    return .working
  }

  /// Finishes all compactions. For tests and tools.
  package func finishCompactions() { finishCompactions(commit: backend.commitAndWait) }

  /// - Parameter commit: makes the backend's writes durable.
  package func finishCompactions(commit: () throws -> Void) rethrows {
    finishDeletions()
    while isCompacting {
      overridePins()
      if compactSlice(fetchesRows: false) == .waitingForBackend { try commit() }
    }
  }

  private func compactIndex(_ from: KeyIndex.CompactionCursor) {
    var cursor = from
    var found: [CompactionWork.Row] = []
    index.compact(&cursor, keyBudget: Limits.Compaction.sliceKeys) { revision, isTombstone in
      found.append(CompactionWork.Row(revision: place(of: revision), isTombstone: isTombstone))
    }
    compaction.cursor = cursor
    compaction.add(found)
    if cursor.isFinished || compaction.pendingRows >= Limits.Compaction.pendingRows {
      compaction.beginRemoving()
    }
  }

  private func removeRows(_ batch: Int, fetchesRows: Bool) -> CompactionProgress {
    if backend.pendingOperations >= Limits.Compaction.unsealedOperations {
      backend.seal()
      if backend.pendingOperations >= Limits.Compaction.unsealedOperations { return .waitingForBackend }
    }
    if fetchesRows, compaction.wait.isPending { return .waitingForBackend }
    for _ in 0..<max(batch, 1) {
      if fetchesRows, !hasNextRowInMemory() { return .waitingForBackend }
      guard let row = compaction.nextRow() else { break }
      backend.deleteRow(row.revision, isTombstone: row.isTombstone)
      counters.compactedRows += 1
    }
    return .working
  }

  private func hasNextRowInMemory() -> Bool {
    let wait: DiskWait = compaction.wait
    guard let next: CompactionWork.Row = compaction.upcomingRows(1).first,
      !backend.isRowInMemory(next.revision, orFetchFor: wait)
    else { return true }
    for row in compaction.upcomingRows(Limits.DiskReads.aheadRows)
    where wait.requestedBytes < Limits.DiskReads.aheadBytes {
      _ = backend.isRowInMemory(row.revision, orFetchFor: wait)
    }
    return false
  }

  private func finishCompaction(_ revision: Int64) -> CompactionProgress {
    backend.put(.meta, CompactionKey.finished, RevisionKey.encode(Revision(main: revision), isTombstone: false))
    compaction.cursor = nil
    compaction.cleanRevision = revision
    return .finished(revision)
  }
}
