import EtcdBase
import EtcdStorage
import EtcdWatchers

// Past changes, for watchers that are behind.

extension Store: ChangeHistory {
  /// Rows below the compacted revision may be missing, so the caller refuses such a start before.
  package func scan(from: Revision, through: Int64, _ visit: (StoredChange) -> Bool) {
    var before: Int = damagedReads
    backend.scanRows(from: from, through: Revision(main: through, sub: .max)) { revision, isTombstone, record in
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
