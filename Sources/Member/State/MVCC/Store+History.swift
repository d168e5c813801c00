import EtcdBackend
import EtcdBase
import EtcdWatchers

// Past changes, for watchers that are behind.

extension Store: ChangeHistory {
  /// Rows below the compacted revision may be missing, so the caller refuses such a start before.
  package func scan(from: Revision, through: Int64, _ visit: (StoredChange) -> Bool) {
    _ = scan(from: from, through: through, nil, visit)
  }

  package func scanInMemory(from: Revision, through: Int64, _ visit: (StoredChange) -> Bool) -> Revision? {
    scan(from: from, through: through, reads?.historyWait, visit)
  }

  package var isHistoryWaitingForDisk: Bool { reads?.historyWait.isPending ?? false }

  package func hasPreviousRecordInMemory(of key: ByteSpan, before main: Int64) -> Bool {
    guard let reads, let state: KeyState = index.state(key.pointer, at: main - 1) else { return true }
    return isInMemory(state.modified, reads.historyWait)
  }

  package func hasRows(from revision: Int64) -> Bool { compaction.removedBelow <= revision }

  private func scan(from: Revision, through: Int64, _ wait: DiskWait?, _ visit: (StoredChange) -> Bool)
    -> Revision?
  {
    var before: Int = damagedReads
    return scanRows(from: from, through: through, wait) { revision, isTombstone, record in
      let row = StoredRecord(record).summary
      defer { before = damagedReads }
      return visit(
        StoredChange(
          revision: revision, isDelete: isTombstone, isCreate: row.created == revision.main, key: row.key.span,
          record: record.span, isDamaged: damagedReads != before))
    }
  }

  /// A compaction that is only scheduled has removed nothing yet.
  package func previousRecord(of change: Change) -> Bytes? {
    let at = change.revision.main - 1
    if let state = change.key.withUnsafeBytes({ index.state($0, at: at) }) {
      let (before, record): (Int, Bytes) = (damagedReads, record(at: state.modified))
      return damagedReads == before ? record : nil
    }
    return change.isCreate || at >= compactRevision ? [] : nil
  }
}
