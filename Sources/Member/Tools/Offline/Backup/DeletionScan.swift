import Base
import StateMachine
import Storage
import Wire

/// Finds the newest deletion of a key of a range among the rows of a store.
struct DeletionScan {
  private let range: KeyRange
  private var scannedRevision: Int64
  private(set) var newestRevision: Int64?

  /// Begins behind the store's compaction: of the rows before it, any may be missing.
  init(_ range: KeyRange, in store: Store) {
    self.range = range
    scannedRevision = max(0, store.compactRevision)
  }

  /// Reads the rows that are new since the last call.
  mutating func advance(in store: Store) {
    let (first, last): (Revision, Revision) = (Revision(main: scannedRevision), Revision(main: .max, sub: .max))
    store.backend.scanRows(from: first, through: last) { revision, isTombstone, record in
      guard isTombstone, revision.main > first.main, let pair: KeyValue = try? KeyValue(decoding: record) else {
        return true
      }
      if pair.key.withUnsafeBytes(range.holds) { newestRevision = revision.main }
      return true
    }
    scannedRevision = store.currentRevision
  }
}
