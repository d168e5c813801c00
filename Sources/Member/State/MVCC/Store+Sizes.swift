import EtcdBackend
import EtcdBase

// Reads for measuring the usage of prefixes. None of them waits for the disk.

extension Store {
  /// The row of a key at a main revision; nil if the key did not exist then.
  package func row(of key: Bytes, at main: Int64) -> Revision? {
    key.withUnsafeBytes { index.state($0, at: main)?.modified }
  }

  /// The length of a row's value; nil while the row is being fetched for `wait`.
  package func valueSize(at row: Revision, _ wait: DiskWait) -> Int? {
    guard !isCold || isInMemory(row, wait) else { return nil }
    var size = 0
    withRow(at: row) { size = StoredRecord($0).value.count }
    return size
  }

  /// About `count` keys of a range with their rows, at a main revision or now, and the key to continue at.
  package func rows(in range: KeyRange, at main: Int64?, count: Int) -> (
    found: [(key: Bytes, row: Revision)], next: Bytes?
  ) {
    var found: [(key: Bytes, row: Revision)] = []
    let next = index.forEach(range, at: main, keyBudget: count) {
      found.append((Bytes($0.key), $0.state.modified))
      return true
    }
    return (found, next)
  }

  /// Visits changes until `visit` returns false, or a row must be fetched for `wait`. Returns the revision of that row. The size of a
  /// deletion is nil.
  package func scanSizes(
    from: Revision, through main: Int64, _ wait: DiskWait,
    _ visit: (Revision, _ key: ByteSpan, _ valueSize: Int?, _ isCreate: Bool) -> Bool
  ) -> Revision? {
    scanRows(from: from, through: main, wait) { revision, isTombstone, record in
      let row = StoredRecord(record).summary
      return visit(
        revision, row.key.span, isTombstone ? nil : StoredRecord(record).value.count, row.version == 1)
    }
  }

  /// True if a key of the range exists, or was deleted and is not compacted yet.
  package func hasHistory(in range: KeyRange) -> Bool { index.countRecords(range, until: 1) > 0 }
}
