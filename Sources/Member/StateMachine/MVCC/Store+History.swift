import Base
import Storage
import Watchers

// Past changes, for watchers that are behind.

extension Store: ChangeHistory {
  /// Visits every change with `from <= revision.main <= through` in order until `visit` returns false. Rows below the
  /// compacted revision may be missing, so the caller refuses such a start before. As etcd 3.4:
  /// mvcc/watchable_store.go, kvsToEvents.
  package func scan(from: Int64, through: Int64, _ visit: (Change) -> Bool) {
    backend.scanRows(from: Revision(main: from), through: Revision(main: through, sub: .max)) {
      revision, isTombstone, record in
      let row = StoredRecord(record).summary
      let key = Bytes(row.key)
      if isTombstone { return visit(Self.deletion(of: key, at: revision)) }
      return visit(
        Change(
          revision: revision, isDelete: false, isCreate: row.created == revision.main, key: key,
          record: Bytes(record)))
    }
  }

  /// The record that a change replaced, for events with their previous pair. Empty if the key did not exist, nil if
  /// the record is compacted. A compaction that is only scheduled has removed nothing yet.
  package func previousRecord(of change: Change) -> Bytes? {
    let at = change.revision.main - 1
    if let state = change.key.withUnsafeBytes({ index.state($0, at: at) }) { return record(at: state.modified) }
    return change.isCreate || at >= compactRevision ? [] : nil
  }

  package func previousBytes(of change: Change) -> Int {
    let at = change.revision.main - 1
    guard let state = change.key.withUnsafeBytes({ index.state($0, at: at) }) else { return 0 }
    var count = 0
    withRow(at: state.modified) { count = $0.count }
    return count
  }
}
