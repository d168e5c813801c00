import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdWire

/// The reply to HashKV.
package struct KVHash: Equatable, Sendable {
  package var hash: UInt32
  /// The revision that was hashed.
  package var hashRevision: Int64
  package var currentRevision: Int64
  /// -1 if nothing was ever compacted.
  package var compactRevision: Int64
  /// The hash without rows that carry no meaning: the marker of `--bump-revision`, and old rows that HashKV includes only because no key
  /// exists at the revision. Nil if there are no such rows.
  package var contentHash: UInt32?
  /// True if `hash` includes old rows only because no key exists at the revision. Versions of Go etcd disagree on the hash of such a compaction:
  /// older ones have `hash`, while current ones count the last tombstone as a kept row and arrive at `contentHash`.
  package var includesDeletedRows: Bool = false
}

/// The hash of the key space at one revision, computed in slices while the store goes on.
///
/// Two members have the same hash at the same revision and compacted revision, however far their compactions are.
/// Writes between slices do not matter: they lie above the revision. If a compaction passes the revision, the hash
/// fails as *compacted*. If it stays below, the hash starts anew. As etcd 3.4.45: mvcc/kvstore.go, HashByRev.
package final class HashComputation {
  private unowned let store: Store
  private let revision: Int64
  private let generation: Int
  /// The revision is that of a compaction that has not begun. It waits, so nothing can pass the revision.
  private let precedesCompaction: Bool
  private var compactRevision: Int64
  private var crc = CRC32C()
  /// For `KVHash.contentHash`. It branches off from `crc` at the first row that it leaves out.
  private var contentCRC: CRC32C?
  /// Rows below this revision are hashed.
  private var next = Revision(main: 0)
  /// True if any key exists at the revision. Nil while unknown. If none exists, every row that the last compaction keeps is hashed.
  private var keepsAny: Bool?
  private var searched: Bytes = []
  /// The rows up to `compactRevision` that later ones up to `revision` replace. With it, old rows need no search in the index, which is
  /// most of a hash's time. Nil unless all other old rows are known to be kept, and if there are too many.
  private var replaced: Set<Revision>?
  /// Where the search for those goes on. Nil at its end.
  private var nextReplacing: Revision?
  /// Nil in `finish`, which waits for the disk itself.
  private var wait: DiskWait? = DiskWait()

  /// A step does nothing until the rows that it needs have been fetched.
  package var isWaitingForDisk: Bool { wait?.isPending ?? false }

  /// Errors: the revision is compacted (or the compacted one itself) or in the future. 0 means the current revision.
  /// A negative revision has the hash of an empty store.
  ///
  /// - Parameter allowsCompacted: the compacted revision itself has a hash too. As etcd 3.6: mvcc/kvstore.go, hashByRev.
  package init(store: Store, revision: Int64, allowsCompacted: Bool = false) throws(RPCStatus) {
    if revision > 0, allowsCompacted ? revision < store.compactRevision : revision <= store.compactRevision {
      throw .compacted
    }
    if revision > store.currentRevision { throw .futureRevision }
    self.store = store
    self.revision = revision == 0 ? store.currentRevision : revision
    generation = store.generation
    compactRevision = store.compactRevision
    precedesCompaction = false
    crc.update(Bucket.key.name.bytes)
  }

  /// The hash at the revision of a compaction that is scheduled, with the rows that it will remove. It must not begin before the hash is
  /// done. As etcd 3.5: mvcc/kvstore_compaction.go, scheduleCompaction.
  package init(store: Store, beforeCompactionAt revision: Int64, compactRevision: Int64) {
    self.store = store
    self.revision = revision
    generation = store.generation
    self.compactRevision = compactRevision
    precedesCompaction = true
    crc.update(Bucket.key.name.bytes)
    if store.compaction.cleanRevision == compactRevision, !store.isCopy {
      (replaced, nextReplacing) = ([], Revision(main: compactRevision + 1))
    }
  }

  /// Hashes about `budgetRows` more rows. Nil while there are more. Errors: a compaction or an installed snapshot
  /// passed the revision.
  package func step(budgetRows: Int) throws(RPCStatus) -> KVHash? {
    try noticeCompaction()
    if store.completeRevision < revision || isWaitingForDisk { return nil }
    guard let keepsAny = searchKept(budget: budgetRows) else { return nil }
    guard findReplaced(budget: budgetRows), feed(budgetRows, keepsAny: keepsAny) else { return nil }
    return KVHash(
      hash: crc.value, hashRevision: revision, currentRevision: store.currentRevision,
      compactRevision: compactRevision, contentHash: contentCRC?.value,
      includesDeletedRows: !keepsAny && contentCRC != nil)
  }

  /// Hashes everything at once. For tests and tools.
  package func finish() throws(RPCStatus) -> KVHash {
    store.finishDeletions()
    wait = nil
    while true {
      if let hash = try step(budgetRows: 10_000) { return hash }
    }
  }

  private func noticeCompaction() throws(RPCStatus) {
    if generation != store.generation { throw .compacted }
    if precedesCompaction || compactRevision == store.compactRevision { return }
    compactRevision = store.compactRevision
    if revision <= compactRevision { throw .compacted }
    (crc, contentCRC) = (CRC32C(), nil)
    crc.update(Bucket.key.name.bytes)
    next = Revision(main: 0)
  }

  /// Searches for one key that exists at the revision.
  private func searchKept(budget: Int) -> Bool? {
    if let keepsAny { return keepsAny }
    if compactRevision < 0 { return true }  // nothing can be passed over, so it does not matter
    var isFound = false
    let resume = store.index.forEach(KeyRange(searched, [0]), at: revision, keyBudget: budget) { _ in
      isFound = true
      return false
    }
    if isFound {
      keepsAny = true
    } else if let resume {
      searched = resume
    } else {
      keepsAny = false
    }
    return keepsAny
  }

  /// True if `replaced` was complete before this call.
  private func findReplaced(budget: Int) -> Bool {
    guard let from: Revision = nextReplacing.take() else { return true }
    var left: Int = budget
    let missing: Revision? = store.scanRows(from: from, through: revision, wait) { row, _, record in
      if left <= 0 {
        nextReplacing = row
        return false
      }
      left -= 1
      if let old: KeyState = store.index.state(StoredRecord(record).summary.key, at: compactRevision) {
        replaced?.insert(old.modified)
      }
      return true
    }
    if let missing { nextReplacing = missing }
    if replaced?.count ?? 0 > Limits.Repair.replacedRows { (replaced, nextReplacing) = (nil, nil) }
    return false
  }

  /// True if all rows are hashed. Each kilobyte counts as a row.
  private func feed(_ budget: Int, keepsAny: Bool) -> Bool {
    var left = budget
    var isDone = true
    let missing: Revision? = store.scanRows(from: next, through: revision, wait) { row, isTombstone, record in
      if left <= 0 {
        next = row
        isDone = false
        return false
      }
      left -= 1 + record.count / Limits.Range.rowBytes
      if isHashed(row, isTombstone: isTombstone, record, keepsAny: keepsAny) {
        let isContent: Bool = !record.isEmpty && (keepsAny || row.main > compactRevision)
        if !isContent, contentCRC == nil { contentCRC = crc }
        RevisionKey.withEncoded(row, isTombstone: isTombstone) {
          crc.update($0)
          if isContent { contentCRC?.update($0) }
        }
        crc.update(record)
        if isContent { contentCRC?.update(record) }
      }
      return true
    }
    if let missing { next = missing }
    return isDone && missing == nil
  }

  /// Skips rows that a compaction has removed or will remove. It also skips a tombstone exactly at the compacted
  /// revision: older members remove it, newer ones keep it, and both must get the same hash.
  private func isHashed(
    _ row: Revision, isTombstone: Bool, _ record: UnsafeRawBufferPointer, keepsAny: Bool
  ) -> Bool {
    if row.main > compactRevision { return true }
    if keepsAny, let replaced {
      if isTombstone || replaced.contains(row) { return false }
    } else if keepsAny || !record.isEmpty {
      // Without any key, the result must still not depend on how far the last compaction has got.
      let kept = store.index.state(StoredRecord(record).summary.key, at: keepsAny ? revision : compactRevision)
      if kept?.modified != row { return false }
    }
    return !(isTombstone && row.main == compactRevision)
  }
}

/// A hash of two numbers that is the same in every process and release.
package func mixed(_ a: Int64, _ b: Int64) -> UInt64 {
  let first: UInt64 = (UInt64(bitPattern: a) &+ 1) &* 0x9E37_79B9_7F4A_7C15
  let second: UInt64 = (first ^ first >> 32 ^ UInt64(bitPattern: b)) &* 0xBF58_476D_1CE4_E5B9
  return second ^ second >> 29
}
