import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

/// Reports the puts and deletions in a range of keys, from the rows of a store.
struct ChangeScan {
  struct Query {
    let range: KeyRange
    /// The last revision to report.
    var through: Int64
    let visit: (_ key: Bytes, _ revision: Int64, _ isDeletion: Bool) -> Void
  }

  private let query: Query
  /// The scan begins after this revision: of the rows up to the store's compaction, any may be missing.
  let start: Int64
  private var scannedRevision: Int64

  init(_ query: Query, in store: Store) {
    self.query = query
    start = min(max(0, store.compactRevision), query.through)
    scannedRevision = start
  }

  /// Reads the rows that are new since the last call.
  mutating func advance(in store: Store) {
    guard scannedRevision < query.through else { return }
    let (first, last): (Revision, Revision) = (
      Revision(main: scannedRevision), Revision(main: query.through, sub: .max)
    )
    store.backend.forEachRow(from: first, through: last) { revision, isTombstone, record in
      guard revision.main > first.main, let pair: KeyValue = try? KeyValue(decoding: record) else {
        return true
      }
      if pair.key.withSpan(query.range.holds) { query.visit(pair.key, revision.main, isTombstone) }
      return true
    }
    scannedRevision = store.currentRevision
  }
}
