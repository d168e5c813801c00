import EtcdBackend
import EtcdBase

/// A backend whose rows can be evicted from memory. It counts the reads that would have waited for the disk.
package final class ColdBackend: DisklessBackend {
  private let rows: MemoryBackend = MemoryBackend()
  private var evicted: Set<Revision> = []
  private var fetches: [(revision: Revision, wait: DiskWait)] = []
  package let reads: StoreReads? = StoreReads()
  package private(set) var blockingReads: Int = 0
  /// The calls of `reapReads` that had something to do, each of which stands for one disk latency.
  package private(set) var rounds: Int = 0

  package init() {}

  package func evict(where isEvicted: (Revision) -> Bool = { _ in true }) {
    reads?.isCold = true
    rows.scanRows(from: Revision(main: 0), through: Revision(main: .max)) { revision, _, _ in
      if isEvicted(revision) { evicted.insert(revision) }
      return true
    }
  }

  package func isRowInMemory(_ revision: Revision, orFetchFor wait: DiskWait) -> Bool {
    guard evicted.contains(revision) else { return true }
    wait.readBegan(bytes: 1)
    fetches.append((revision, wait))
    return false
  }

  package func reapReads() {
    if !fetches.isEmpty { rounds += 1 }
    for (revision, wait) in exchange(&fetches, with: []) {
      evicted.remove(revision)
      wait.readsEnded(1)
    }
  }

  package func scanRows(from: Revision, through: Revision, orFetchFor wait: DiskWait, _ visit: RowVisitor)
    -> Revision?
  {
    var missing: Revision?
    rows.scanRows(from: from, through: through) { revision, isTombstone, record in
      if !isRowInMemory(revision, orFetchFor: wait) { missing = missing ?? revision }
      return missing != nil || visit(revision, isTombstone, record)
    }
    return missing
  }

  package func scanRows(from: Revision, through: Revision, _ visit: RowVisitor) {
    rows.scanRows(from: from, through: through) { revision, isTombstone, record in
      touch(revision)
      return visit(revision, isTombstone, record)
    }
  }

  package func deleteRow(_ revision: Revision, isTombstone: Bool) {
    touch(revision)
    rows.deleteRow(revision, isTombstone: isTombstone)
  }

  private func touch(_ revision: Revision) { if evicted.remove(revision) != nil { blockingReads += 1 } }

  package func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) {
    rows.appendRow(revision, isTombstone: isTombstone, record: record)
  }

  package func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) { rows.put(bucket, key, value) }
  package func delete(_ bucket: Bucket, _ key: Bytes) { rows.delete(bucket, key) }
  package func get(_ bucket: Bucket, _ key: Bytes) -> Bytes? { rows.get(bucket, key) }
  package func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] { rows.pairs(bucket) }
  package func frozenView() -> any FrozenView { rows.frozenView() }
  package var sizeBytes: Int64 { rows.sizeBytes }
  package var sizeInUseBytes: Int64 { rows.sizeInUseBytes }

  package var consistentIndex: UInt64 {
    get { rows.consistentIndex }
    set { rows.consistentIndex = newValue }
  }
}
