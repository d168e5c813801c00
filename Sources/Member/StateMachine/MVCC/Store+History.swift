import EtcdBase
import EtcdStorage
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

  package func hasPreviousRecordInMemory(of key: UnsafeRawBufferPointer, before main: Int64) -> Bool {
    reads.map { hasPreviousRecordInMemory(of: key, before: main, $0.historyWait) } ?? true
  }

  private func hasPreviousRecordInMemory(of key: UnsafeRawBufferPointer, before main: Int64, _ wait: DiskWait)
    -> Bool
  {
    index.state(key, at: main - 1).map { isInMemory($0.modified, wait) } ?? true
  }

  /// Passes the changes of a transaction to the watchers. Those that need a previous record which is not in memory fall behind.
  package func publish(_ changes: [Change], to hub: WatchHub) {
    guard isCold else { return hub.publish(changes, into: &hub.output) }
    // Not the wait of the history, which new changes could keep pending forever.
    let wait: DiskWait = DiskWait()
    hub.publish(changes, into: &hub.output) { [self] change in
      change.key.withUnsafeBytes { hasPreviousRecordInMemory(of: $0, before: change.revision.main, wait) }
    }
  }

  private func scan(from: Revision, through: Int64, _ wait: DiskWait?, _ visit: (StoredChange) -> Bool)
    -> Revision?
  {
    var before: Int = damagedReads
    return scanRows(from: from, through: through, wait) { revision, isTombstone, record in
      let row = StoredRecord(record).summary
      defer { before = damagedReads }
      return visit(
        StoredChange(
          revision: revision, isDelete: isTombstone, isCreate: row.created == revision.main, key: row.key,
          record: record, isDamaged: damagedReads != before))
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
