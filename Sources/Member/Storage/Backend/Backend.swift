import EtcdBase
import EtcdChecksums

// Backend: the interface of the key-value tables, and their exchange with Go etcd.
//
// A `StoreEngine` opens a `DurableStore`, which is a backend on disk, whereas `MemoryBackend` has no disk. `Bolt` reads and writes bbolt
// files, and `Exchange` turns any backend into one. This module does not depend on a particular engine.
//
// It is part of the unsafe core. Invariants: the pointers that a scan passes are valid during one visit. Offsets and lengths from a file
// are checked against its size. Modules outside the core scan with spans (`Backend+Spans.swift`).

/// Receives one pair of a scan. Returns false to end the scan.
package typealias PairVisitor = (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool
/// Receives one row of a scan. Returns false to end the scan.
package typealias RowVisitor = (_ revision: Revision, _ isTombstone: Bool, _ record: UnsafeRawBufferPointer)
  -> Bool

/// The tables of the store, with etcd's names. All ten exist from the first start. As etcd 3.4: the buckets of
/// `snap/db`.
package enum Bucket: UInt8, CaseIterable, Sendable {
  case alarm, auth, authRoles, authUsers, cluster, key, lease, members, membersRemoved, meta

  /// The name in exchange files. The cases are declared in the order of these names, which is the order in files.
  package var name: String {
    switch self {
    case .alarm: "alarm"
    case .auth: "auth"
    case .authRoles: "authRoles"
    case .authUsers: "authUsers"
    case .cluster: "cluster"
    case .key: "key"
    case .lease: "lease"
    case .members: "members"
    case .membersRemoved: "members_removed"
    case .meta: "meta"
    }
  }

  /// Names of the buckets that belong to the cluster and not to its keys.
  package static let ofCluster: Set<Bytes> = Set(
    [Bucket.members, .membersRemoved, .cluster].map { $0.name.bytes })
}

/// Stores the rows of the state machine: a batch in memory above a durable table store.
///
/// Everything is called on the loop thread. Writes go to the running batch, and reads see them at once. `seal` passes
/// the batch to the commit thread. Reads search the running batch, then the batch being committed, then the durable
/// rows. No reader copies a batch.
///
/// Rows of `Bucket.key` are written in ascending order of revision and never changed. Only compactions delete them. A
/// pointer passed to a closure is valid inside the closure only.
package protocol Backend: AnyObject {
  // Rows of the key bucket: one change of one key each; the value is an encoded mvccpb.KeyValue.

  /// Adds a change. `revision` must be above every revision appended before.
  func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes)
  /// Passes the record at `revision` to `body`. False, without a call, if there is none.
  func row(at revision: Revision, _ body: (_ record: UnsafeRawBufferPointer, _ isTombstone: Bool) -> Void)
    -> Bool
  /// The length of a record, if that is cheaper than reading it. It is not verified, so the caller must read the row before it reports success.
  func unverifiedLength(at revision: Revision) -> Int?
  /// Visits rows with `from <= revision <= through` in ascending order until `visit` returns false.
  func scanRows(from: Revision, through: Revision, _ visit: RowVisitor)
  /// Visits all rows from `from` on, as `scanRows` does, but their records may lack the value. For building the key index after a start.
  func scanRowHeads(from: Revision, _ visit: RowVisitor)
  /// Nil if the backend neither meets damage nor reads from a disk.
  var reads: StoreReads? { get }
  /// False if reading the row would wait for the disk. Its next missing pages are then fetched for `wait`. Needed only while
  /// `StoreReads.isCold`. A row that does not exist counts as in memory.
  func isRowInMemory(_ revision: Revision, orFetchFor wait: DiskWait) -> Bool
  /// As `scanRows`, but stops at a row that is not in memory, and returns its revision. That row and some later ones are then fetched for
  /// `wait`. Nil if the scan has ended for any other reason.
  func scanRows(from: Revision, through: Revision, orFetchFor wait: DiskWait, _ visit: RowVisitor) -> Revision?
  /// Ends the waits whose reads are done, and begins further reads. Call it whenever `onCommitted` of `StoreEngine.open` has woken the loop.
  func reapReads()
  /// Call it about once a second, and before the first request: decides whether the store is cold. An owner that never calls it gets a
  /// store whose reads simply wait for the disk.
  func reviewMemory()
  /// Ends all waits, so that their tasks notice that the backend was replaced.
  func endDiskWaits()
  /// Deletes a row (compaction). Unknown rows are ignored.
  func deleteRow(_ revision: Revision, isTombstone: Bool)

  // The small buckets (all but `.key`).

  func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes)
  func delete(_ bucket: Bucket, _ key: Bytes)
  func get(_ bucket: Bucket, _ key: Bytes) -> Bytes?
  /// Every pair of the bucket, ascending by key.
  func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)]

  /// Index of the last log entry whose effects are in the rows. It is stored (meta/consistent_index) in the same
  /// durable transaction as those rows. Setting it to a smaller value is a broken invariant.
  var consistentIndex: UInt64 { get set }

  /// Writes not yet sealed.
  var pendingOperations: Int { get }
  /// Size of the writes not sealed yet, in memory and later on disk.
  var pendingBytes: Int { get }
  /// Whether anything is written, or the consistent index has moved, since the last `seal`.
  var hasUnsealed: Bool { get }
  /// True while a sealed batch is not durable yet. There is only one at a time: `seal` then does nothing and returns
  /// false.
  var isCommitting: Bool { get }
  /// The size of that batch, in changes and kilobytes together.
  var committingChanges: Int { get }
  /// Set while rows of entries up to the consistent index are still to come. Nothing is sealed then, not even to close the store.
  var holdsCommits: Bool { get set }
  /// Passes the running batch to the commit thread, unless a commit is in progress or commits are held. True if it did, or if there was
  /// nothing to commit.
  @discardableResult func seal() -> Bool
  /// Seals, and waits until all writes so far are durable. For start, stop and snapshots, not for the hot path.
  func commitAndWait()
  /// The loop calls this when the commit thread has reported (see `onCommitted` of `StoreEngine.open`). Frees the batch.
  /// Stops the process if the commit failed: the state of the file is unknown then.
  func reapCommit()
  /// Ends the turn's read transaction, so that pages freed by later commits can be reused. Call it once per turn of
  /// the loop.
  func endTurn()

  /// Allocated bytes of the store, as Go's `dbSize`, and bytes in live pages.
  var sizeBytes: Int64 { get }
  var sizeInUseBytes: Int64 { get }

  /// A frozen view of everything durable. Call it after `commitAndWait`. Another thread may read it, and later writes
  /// do not change it.
  func frozenView() -> any FrozenView
}

/// A frozen, consistent view of all buckets, for hashes and exchange files. Read from one thread at a time.
package protocol FrozenView: AnyObject, Sendable {
  /// Visits the pairs of the bucket in key order, beginning behind `after` (nil: with the first), until `visit`
  /// returns false. Keys of `.key` are in etcd's format of 17 or 18 bytes.
  func scan(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor)
  /// As `scan`, for a visitor that uses only the lengths of the values. Pages that hold only a value are not read from the disk.
  func scanSizes(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor)
  /// The checksums of what was written up to this view. Nil if the view is in memory.
  var checksums: StoreChecksums? { get }
  /// Checks the store's newest commit, as `StoreEngine.verify` does. Reads all of it.
  ///
  /// - Parameter isPaced: leave most of the disk's bandwidth to others.
  func verify(isPaced: Bool) -> StoreVerdict
  /// Tells the store's owner of damage that a reader has found: see `DurableStore.takeDamage`.
  func note(damage rule: String)
  /// A view of the same content that another thread may read at the same time. It does not count toward `Limits.Store.readers`. Call it
  /// before any thread reads this view.
  func sibling() -> any FrozenView
}

extension FrozenView {
  /// A view without mutable state can be shared as it is.
  package func sibling() -> any FrozenView { self }

  /// The checksums of what the view contains, whatever was written. Reads all of it.
  package func computeChecksums() -> StoreChecksums {
    var sums: StoreChecksums = StoreChecksums()
    for bucket in Bucket.allCases {
      scan(bucket) { key, value in
        sums.add(bucket, key, value)
        return true
      }
    }
    return sums
  }
}

/// The result of verifying a store that is in use.
package enum StoreVerdict: Equatable, Sendable {
  case intact
  case damaged(rule: String)
  /// No commit stayed the newest long enough to be checked.
  case unknown
}

extension Backend {
  package func unverifiedLength(at revision: Revision) -> Int? { nil }
  package var committingChanges: Int { 0 }

  // Without a file, all rows are in memory.
  package var reads: StoreReads? { nil }
  package func isRowInMemory(_ revision: Revision, orFetchFor wait: DiskWait) -> Bool { true }
  package func reapReads() {}
  package func reviewMemory() {}
  package func endDiskWaits() {}

  package func scanRows(from: Revision, through: Revision, orFetchFor wait: DiskWait, _ visit: RowVisitor)
    -> Revision?
  {
    scanRows(from: from, through: through, visit)
    return nil
  }

  package func scanRowHeads(from: Revision, _ visit: RowVisitor) {
    scanRows(from: from, through: Revision(main: .max, sub: .max), visit)
  }

  /// Number of times that a read has met a damaged row, and got a record without a value in its place. A caller that sees it grow must
  /// discard what it has read. Always 0 without `DurableStore.isolatesDamage`.
  package var damagedReads: Int { reads?.damagedReads ?? 0 }
}

extension FrozenView {
  // Without a file there is nothing to verify.
  package var checksums: StoreChecksums? { nil }
  package func verify(isPaced: Bool) -> StoreVerdict { .intact }
  package func verify() -> StoreVerdict { verify(isPaced: false) }
  package func note(damage rule: String) {}

  package func scanSizes(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) {
    scan(bucket, after: after, visit)
  }

  /// Visits every pair of the bucket in key order until `visit` returns false.
  package func scan(_ bucket: Bucket, _ visit: PairVisitor) { scan(bucket, after: nil, visit) }
}

/// Visits pairs in order and behind `after`, until `visit` returns false.
package func visitInOrder(_ pairs: [(key: Bytes, value: Bytes)], after: Bytes?, _ visit: PairVisitor) {
  for (key, value) in pairs.sorted(by: { compareBytes($0.key, $1.key) < 0 }) {
    if let after, compareBytes(key, after) <= 0 { continue }
    if !key.withUnsafeBytes({ k in value.withUnsafeBytes { v in visit(k, v) } }) { return }
  }
}

/// A backend that writes to no disk, and so has nothing to commit.
package protocol DisklessBackend: Backend {}

extension DisklessBackend {
  package func row(
    at revision: Revision, _ body: (_ record: UnsafeRawBufferPointer, _ isTombstone: Bool) -> Void
  ) -> Bool {
    var isFound = false
    scanRows(from: revision, through: revision) { _, isTombstone, record in
      body(record, isTombstone)
      isFound = true
      return false
    }
    return isFound
  }

  package var storedIndex: UInt64 {
    self.get(.meta, MetaKey.consistentIndex.bytes)?.withSpan(MetaKey.decode) ?? 0
  }

  package var pendingOperations: Int { 0 }
  package var pendingBytes: Int { 0 }
  package var hasUnsealed: Bool { false }
  package var isCommitting: Bool { false }
  package var holdsCommits: Bool {
    get { false }
    set {}
  }
  @discardableResult package func seal() -> Bool { true }
  package func commitAndWait() {}
  package func reapCommit() {}
  package func endTurn() {}
}
