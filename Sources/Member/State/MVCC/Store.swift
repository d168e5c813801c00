import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdWatchers

/// The key space with its history: owns the key index and uses the backend's rows.
///
/// Every write transaction that changes something makes one revision. Reads name a revision or use the newest. The
/// store knows nothing of the log, of users or of clocks: the same calls in the same order give the same rows on
/// every member. One owner, one thread. Behaviour as etcd 3.4.45: mvcc/{kvstore,kvstore_txn,kvstore_compaction}.go,
/// etcdserver/apply.go.
package final class Store {
  package private(set) var backend: any Backend
  private(set) var reads: StoreReads?
  let leases: any KnownLeases
  /// The watchers of this store. They decide only which rows are fetched, and when a compaction begins.
  package var hub: WatchHub?
  var index = KeyIndex()
  var leasedKeys: LeaseTable<LeasedKeys> = LeaseTable()

  /// Revision of the last finished transaction; 1 before the first.
  package internal(set) var currentRevision: Int64 = 1
  /// Revision of the newest scheduled compaction. Reads below it are refused. -1 if there was none.
  package internal(set) var compactRevision: Int64 = -1
  /// Revision of the copy with which a store begins that follows another one. 0 for any other store.
  package internal(set) var copiedRevision: Int64 = 0
  /// Ranges and read-only transactions are answered as if no later revision existed. Only for a store that follows another one.
  package var visibleLimit: Int64 = .max
  /// Number of times that the whole content was replaced. Work begun before is void.
  package private(set) var generation = 0
  package internal(set) var counters = StoreCounters()

  /// Number of changes in the current transaction.
  var txnChanges = 0
  var compaction = CompactionWork()
  /// Revisions that current readers still need.
  var pins = Slab<Int64>()

  /// A read of more rows is answered in slices: see `RangeComputation`.
  package var sliceRows: Int = Limits.Range.sliceRows
  /// A deletion of more keys is deferred: see `Store+Deletion`. Only an owner that calls `continueDeletions` may lower it.
  package var deletionSlice: Int = .max
  /// True while rows of a deferred deletion, or rows behind it, are not written.
  package internal(set) var isDeleting: Bool = false
  var waitingRows: WaitingRows = WaitingRows()
  /// Has all keys of the last transaction's deferred deletions, which are not among its `changes`. The caller takes it.
  package var deferredSpan: ClosedRange<Key>?

  /// Reads the content of the backend.
  package init(backend: any Backend, leases: any KnownLeases) {
    self.backend = backend
    reads = backend.reads
    self.leases = leases
    restore()
  }

  /// Drops the index. The store is unusable afterwards.
  package func freeMemory() {
    index.removeAll()
    leasedKeys = LeaseTable()
  }

  /// Replaces the whole content with that of another store, after a leader's snapshot was installed. The other store
  /// gets our keys.
  package func install(_ other: Store) {
    (backend, reads) = (other.backend, other.reads)
    generation += 1
    swap(&index, &other.index)
    swap(&leasedKeys, &other.leasedKeys)
    swap(&waitingRows, &other.waitingRows)
    isDeleting = false
    compaction.cleanRevision = nil
    compaction = other.compaction
    copiedRevision = other.copiedRevision
    currentRevision = other.currentRevision
    compactRevision = other.compactRevision
  }

  /// Keys that exist now.
  package var keyCount: Int { index.liveCount }
  /// The newest revision that reads see; see `visibleLimit`.
  package var visibleRevision: Int64 { min(currentRevision, visibleLimit) }
  /// The same if it is a past one, and otherwise nil.
  var pastVisibleRevision: Int64? { visibleLimit < currentRevision ? visibleLimit : nil }
  /// Revision that reads in the current transaction see.
  var readRevision: Int64 { txnChanges == 0 ? visibleRevision : currentRevision + 1 }
}

// MARK: - Start

/// Keys of the meta bucket. As etcd 3.4: mvcc/kvstore.go.
enum CompactionKey {
  static let scheduled = "scheduledCompactRev".bytes
  static let finished = "finishedCompactRev".bytes
}

extension Store {
  private func restore() {
    let finished = storedRevision(CompactionKey.finished)
    let scheduled = storedRevision(CompactionKey.scheduled)
    compactRevision = finished ?? -1
    copiedRevision = storedRevision(CopyKey.revision) ?? 0
    restoreRows()
    // Everything up to a compaction may be gone. The revision must not be lower. As etcd 3.4.32: mvcc/kvstore.go,
    // restore.
    currentRevision = max(currentRevision, compactRevision, scheduled ?? 0)
    // A store that follows another one has no row where only keys changed that it does not hold.
    if isCopy { currentRevision = max(currentRevision, Int64(clamping: backend.consistentIndex)) }
    if let scheduled, scheduled > compactRevision {
      compactRevision = scheduled
      compaction.schedule(scheduled)
    }
  }

  private func storedRevision(_ key: Bytes) -> Int64? {
    guard let value = backend.get(.meta, key) else { return nil }
    guard let decoded = value.withUnsafeBytes({ RevisionKey.decode($0) }) else {
      damaged("\(String(utf8: key)) holds \(hex(value)), which is no revision")
    }
    return decoded.revision.main
  }

  private func restoreRows() {
    var leased: [KeyRecord: LeaseID] = [:]
    backend.scanRowHeads(from: Revision(main: isCopy ? 0 : 1)) { place, isTombstone, record in
      let row = StoredRecord(record).summary
      let revision = place.main > 0 ? place : Revision(main: row.modified, sub: place.sub)
      let indexed: KeyRecord = index.restore(
        row.key, at: revision, created: row.created, version: row.version, isTombstone: isTombstone,
        isLeased: row.lease != .none)
      if row.lease != .none, leases.exists(row.lease) {
        leased[indexed] = row.lease
      } else if !leased.isEmpty {
        leased[indexed] = nil
      }
      currentRevision = max(currentRevision, revision.main)
      return true
    }
    if leased.isEmpty { return }
    for record in index.records(from: []) where record.isLeased {
      if let lease: LeaseID = leased[record] { attach(record, to: lease) }
    }
  }
}
