import EtcdBase
import EtcdChecksums

/// Reads rows from the store's file, and verifies each against the checksum that it had when it was written. Used on the loop's thread.
final class VerifiedRows {
  private let table: RowTable
  /// The rows that may have been damaged when the store was opened, and the amount by which the stored sums exceed those of the table.
  private var suspects: (count: Int, excess: StoreChecksums)?
  /// See `DurableStore.isolatesDamage`.
  var isolatesDamage: Bool
  let damage: DamageCounter = DamageCounter()

  init(_ inventory: LMDBInventory) {
    table = inventory.rows
    suspects = inventory.suspects
    isolatesDamage = suspects != nil
  }

  // MARK: Writes

  func append(_ record: Bytes, at revision: Revision, isTombstone: Bool, to sums: inout StoreChecksums) {
    let checksum: RowChecksum = record.withUnsafeBytes { RowChecksum($0, isTombstone: isTombstone) }
    table.append(checksum, at: revision)
    sums.add(checksum, at: revision)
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
  func row(at revision: Revision, _ reader: LMDBReader) -> (record: UnsafeRawBufferPointer, isTombstone: Bool)?
  {
    guard let checksum: RowChecksum = table.checksum(at: revision) else { return nil }
    let row: (record: UnsafeRawBufferPointer, isTombstone: Bool)? = reader.row(at: revision)
    if let row, checksum.matches(row.record, isTombstone: row.isTombstone) { return row }
    return (substitute(for: row?.record, checksum, at: revision, reader.environment), checksum.isTombstone)
  }

  /// Visits the rows from `from` on, while `isInFile` is true. Returns false if `visit` has ended the scan.
  ///
  /// - Parameter isDeleted: true of rows that were removed, but may still be in the file.
  func scan(
    from: Revision, _ reader: LMDBReader, while isInFile: (Revision) -> Bool, isDeleted: (Revision) -> Bool,
    _ visit: RowVisitor
  ) -> Bool {
    var next: RowTable.Position? = table.first(from: from)
    var goesOn: Bool = true
    reader.seek(from: from) { key, record in
      guard let position: RowTable.Position = next, isInFile(key.revision) else { return false }
      guard key.revision == table.revision(at: position) else { return isDeleted(key.revision) }
      guard table[position].matches(record, isTombstone: key.isTombstone) else { return false }
      next = table.next(after: position)
      goesOn = visit(key.revision, key.isTombstone, record)
      return goesOn
    }
    // Rows are left only if the cursor has met damage. They are looked up one by one, which gets past a damaged page.
    while goesOn, let position: RowTable.Position = next, case let revision = table.revision(at: position),
      isInFile(revision), let (record, isTombstone) = row(at: revision, reader)
    {
      next = table.next(after: position)
      goesOn = visit(revision, isTombstone, record)
    }
    return goesOn
  }

  @inline(never)
  private func substitute(
    for record: UnsafeRawBufferPointer?, _ checksum: RowChecksum, at revision: Revision,
    _ environment: LMDBEnvironment
  ) -> UnsafeRawBufferPointer {
    let rule: String =
      "\(StoreChecksums.mismatch(in: [.key])): the row of revision \(revision.main) "
      + (record == nil ? "is missing" : "has changed")
    guard isolatesDamage else { damaged(rule) }
    damage.reads += 1
    environment.note(damage: rule)
    return record.map(checksum.intactHead) ?? UnsafeRawBufferPointer(start: nil, count: 0)
  }
}
