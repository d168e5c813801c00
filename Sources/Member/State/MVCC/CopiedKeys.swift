import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdWire

/// The keys of a store that follows another one, laid out as in a member's store that was compacted at the newest revision.
///
/// Nothing else is taken from the store: neither earlier values nor the rows that its owner keeps in the small buckets. The store has no
/// record of leases, so each lease of a key gets `Limits.Mirror.restoredLeaseSeconds`. Without one, a restored lock would be held forever.
package final class CopiedKeys: CurrentKeys {
  package let bucketNames: [Bytes] = Bucket.allCases.map(\.name.bytes)
  package var keyCount: Int { rows.count }
  package var revision: Int64 { store.currentRevision }
  private let store: Store
  /// The last change of each key, ascending.
  private var rows: [Revision] = []
  /// The number of rows that the slices of the current pass have visited.
  private var visited: Int = 0
  private var leases: Set<LeaseID> = []

  /// An unfinished copy has no keys.
  package init(of backend: any Backend) {
    store = Store(backend: backend, leases: NoLeases())
    guard store.isCopy else { return }
    backend.scanRows(from: Revision(main: 0), through: Revision(main: .max, sub: .max)) { place, _, record in
      let row: StoredRecord.Summary = StoredRecord(record).summary
      guard let last: Revision = store.index.current(row.key)?.modified, store.place(of: last) == place else {
        return true
      }
      rows.append(last)
      if row.lease != .none { leases.insert(row.lease) }
      return true
    }
    rows.sort()
  }

  package func scan(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    switch Bucket.allCases[bucket] {
    case .key: try scanRows(after: after, visit)
    case .lease:
      let records: [(key: Bytes, value: Bytes)] = leases.map {
        (Lessor.rowKey($0), LeaseRecord(id: $0.rawValue, ttl: Limits.Mirror.restoredLeaseSeconds).encoded())
      }
      visitInOrder(records, after: after, visit)
    case .meta:
      let newest: Bytes = RevisionKey.encode(Revision(main: revision), isTombstone: false)
      visitInOrder([(CompactionKey.scheduled, newest), (CompactionKey.finished, newest)], after: after, visit)
    default: break
    }
  }

  private func scanRows(after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    if after == nil { visited = 0 }
    invariant(
      after == rows[..<visited].last.map { RevisionKey.encode($0, isTombstone: false) },
      "a slice of a snapshot does not continue the one before")
    for row in rows[visited...] {
      visited += 1
      var goesOn: Bool = true
      let exists: Bool = store.backend.row(at: store.place(of: row)) { record, _ in
        goesOn = RevisionKey.withEncoded(row, isTombstone: false) { visit($0, record) }
      }
      guard exists, store.damagedReads == 0 else { throw BoltError(content: "the row \(row) cannot be read") }
      if !goesOn { return }
    }
  }
}
