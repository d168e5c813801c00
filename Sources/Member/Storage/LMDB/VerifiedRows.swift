import EtcdBackend
import EtcdBase
import EtcdChecksums

/// Reads rows from the store's file, and verifies each against the checksum that it had when it was written. Used on the loop's thread.
///
/// `Residency.swift` explains how it avoids waiting for the disk.
final class VerifiedRows {
  let table: RowTable
  /// The rows that may have been damaged when the store was opened, and the amount by which the stored sums exceed those of the table.
  private var suspects: (count: Int, excess: StoreChecksums)?
  /// See `DurableStore.isolatesDamage`.
  var isolatesDamage: Bool
  let state: StoreReads = StoreReads()
  /// Keeps the cursor's map valid. Nil once the store is closed.
  private var environment: LMDBEnvironment?
  private var cursor: RowCursor
  private var faults: FaultDetector = FaultDetector()
  private var resident: ResidentPages = ResidentPages()
  private let fetcher: PageFetcher
  /// Reviews in a row that found nothing missing, with no miss between them.
  private var warmReviews: Int = 0
  /// The store never becomes cold before the first one, which shows that its owner calls `reapReads`.
  private var reviews: UInt64 = 0

  init(
    _ inventory: LMDBInventory, _ environment: LMDBEnvironment, _ tree: RowTree,
    wake: @escaping @Sendable () -> Void
  ) {
    fetcher = PageFetcher(wake: wake)
    table = inventory.rows
    suspects = inventory.suspects
    isolatesDamage = suspects != nil
    self.environment = environment
    cursor = RowCursor(tree)
  }

  /// Call it after each commit, and when the file was replaced.
  func use(_ tree: RowTree, of environment: LMDBEnvironment) {
    (cursor.tree, self.environment) = (tree, environment)
    resident.endTurn()
  }

  func endTurn() {
    cursor.forgetPosition()
    faults.endTurn()
    if state.isCold { resident.endTurn() }
  }

  func close() {
    fetcher.stop()
    state.isCold = false
    cursor.tree = RowTree(mapAddress: cursor.tree.mapAddress, pageBytes: 0, pageCount: 0, root: .max, depth: 0)
    environment = nil
  }

  // MARK: Writes

  func append(_ record: Bytes, at revision: Revision, isTombstone: Bool, to batch: Batch) {
    let checksum: RowChecksum = record.withUnsafeBytes { RowChecksum($0, isTombstone: isTombstone) }
    table.append(checksum, at: revision)
    batch.appendRow(revision, checksum, record: record)
  }

  /// Returns the checksum of the removed row. Removing the last damaged row makes the store intact again.
  func remove(at revision: Revision, from sums: inout StoreChecksums) -> RowChecksum? {
    guard let checksum: RowChecksum = table.remove(at: revision) else { return nil }
    sums.subtract(checksum, at: revision)
    if checksum.isSuspect, let (count, excess) = suspects {
      suspects = count > 1 ? (count - 1, excess) : nil
      if count == 1 { sums.subtract(excess) }
    }
    return checksum
  }

  // MARK: Reads

  /// Nil if the store has no such row. The row must not be in a batch.
  @inline(__always)
  func row(at revision: Revision) -> RowCursor.Row? {
    table.checksum(at: revision).map { read(revision, $0) }
  }

  @inline(__always)
  private func read(_ revision: Revision, _ checksum: RowChecksum) -> RowCursor.Row {
    faults.willRead()
    let row: RowCursor.Row? = cursor.row(at: revision)
    guard let row, checksum.matches(row.record, isTombstone: row.isTombstone) else {
      return (substitute(for: row?.record, checksum, at: revision), checksum.isTombstone)
    }
    if faults.isCheckDue { checkFaults() }
    return row
  }

  /// The row must not be in a batch. Nil if damage would fail only this request, which should happen before its response begins.
  func length(at revision: Revision) -> Int? {
    if isolatesDamage { return nil }
    faults.willRead()
    defer { if faults.isCheckDue { checkFaults() } }
    return cursor.row(at: revision, prefetches: false)?.record.count
  }

  enum ScanEnd {
    case complete
    /// The visitor has ended the scan.
    case stopped
    /// This row is being fetched.
    case waiting(Revision)
  }

  /// Visits the rows from `from` through `last`, none of which may be in a batch. With a wait, it stops at a row that is not in memory.
  func scan(from: Revision, through last: Revision, _ wait: DiskWait?, _ visit: RowVisitor) -> ScanEnd {
    guard wait == nil else { return visitRows(from: from, through: last, wait, visit) }
    var readAhead: ReadAhead = ReadAhead()
    readAhead.begin(cursor.tree, after: nil)
    return visitRows(from: from, through: last, nil) { revision, isTombstone, record in
      RevisionKey.withEncoded(revision, isTombstone: isTombstone) {
        readAhead.didVisit($0, record)
      }
      return visit(revision, isTombstone, record)
    }
  }

  private func visitRows(from: Revision, through last: Revision, _ wait: DiskWait?, _ visit: RowVisitor)
    -> ScanEnd
  {
    var next: RowTable.Position? = table.first(from: from)
    while let position: RowTable.Position = next, case let revision = table.revision(at: position),
      revision <= last
    {
      if let wait, state.isCold, !isInMemory(revision, wait) {
        fetchRows(after: position, through: last, wait)
        return .waiting(revision)
      }
      let (record, isTombstone): RowCursor.Row = read(revision, table[position])
      next = table.next(after: position)
      guard visit(revision, isTombstone, record) else { return .stopped }
    }
    return .complete
  }

  @inline(never)
  private func substitute(for record: UnsafeRawBufferPointer?, _ checksum: RowChecksum, at revision: Revision)
    -> UnsafeRawBufferPointer
  {
    guard let environment else { broken("the store is used after it was closed") }
    let rule: String =
      "\(StoreChecksums.mismatch(in: [.key])): the row of revision \(revision.main) "
      + (record == nil ? "is missing" : "has changed")
    environment.note(damage: rule)
    guard isolatesDamage else { damaged(rule) }
    state.damagedReads += 1
    return record.map(checksum.intactHead) ?? UnsafeRawBufferPointer(start: nil, count: 0)
  }

  // MARK: Rows that are not in memory

  /// See `Backend.isRowInMemory`. The row must not be in a batch.
  func isInMemory(_ revision: Revision, _ wait: DiskWait) -> Bool {
    guard let environment, let missing: Range<Int> = resident.missingPages(of: revision, &cursor)
    else { return true }
    warmReviews = 0
    fetcher.request(missing, of: environment, mapAddress: cursor.tree.mapAddress, for: wait)
    return false
  }

  private func fetchRows(after start: RowTable.Position, through last: Revision, _ wait: DiskWait) {
    var position: RowTable.Position = start
    for _ in 0..<Limits.DiskReads.scanAheadRows where wait.requestedBytes < Limits.DiskReads.aheadBytes {
      guard let next: RowTable.Position = table.next(after: position), table.revision(at: next) <= last else {
        return
      }
      _ = isInMemory(table.revision(at: next), wait)
      position = next
    }
  }

  func reapReads() {
    guard fetcher.isBusy else { return }
    // What was missing earlier in this turn may be there now.
    resident.endTurn()
    state.diskReads += UInt64(fetcher.reap())
  }

  func endWaits() { fetcher.endWaits() }

  @inline(never)
  private func checkFaults() { if faults.hasFaulted(), reviews > 0 { becomeCold() } }

  private func becomeCold() {
    if !state.isCold { resident.endTurn() }
    (state.isCold, warmReviews) = (true, 0)
  }

  /// See `Backend.reviewMemory`.
  ///
  /// - Parameter last: the rows above it are not in the file yet.
  func review(through last: Revision) {
    _ = faults.hasFaulted()
    reviews += 1
    resident.endTurn()
    let count: Int = state.isCold ? Limits.DiskReads.coldSampleRows : Limits.DiskReads.warmSampleRows
    let isResident: Bool = table.sample(count, round: reviews).allSatisfy {
      $0 > last || resident.missingPages(of: $0, &cursor) == nil
    }
    guard isResident else { return becomeCold() }
    warmReviews += 1
    if warmReviews >= Limits.DiskReads.warmReviews { state.isCold = false }
  }
}
