import EtcdBackend
import EtcdBase
import EtcdChecksums
import Glibc

/// Writes that are not durable yet. The loop collects them until it passes them to the commit thread.
///
/// Rows are in ascending order of revision. Their records are in chunks that never move, so a pointer to a record is
/// valid as long as the batch exists. The loop owns the batch until it is sealed. From then on both threads only read
/// it.
final class Batch: @unchecked Sendable {
  // `@unchecked` is right here: nothing changes after the batch was posted to the commit thread, until the loop has
  // received the report that this thread is done with it. From then on only one of them uses it.

  struct Row {
    let revision: Revision
    let checksum: RowChecksum
    let record: UnsafeRawBufferPointer
    var isTombstone: Bool { checksum.isTombstone }
  }
  struct DeletedRow: Sendable {
    let revision: Revision
    let isTombstone: Bool
  }
  enum Change {
    case put(Bytes)
    case delete
  }

  /// Valid until the next row is appended.
  var rows: UnsafeBufferPointer<Row> { UnsafeBufferPointer(start: rowMemory.baseAddress, count: rowCount) }
  /// Not an array: `realloc` grows a block of millions of rows without a copy.
  private var rowMemory: UnsafeMutableBufferPointer<Row> = UnsafeMutableBufferPointer(start: nil, count: 0)
  private var rowCount: Int = 0
  /// Ascending by revision. These rows are hidden, including those in this batch.
  private(set) var deletions: [DeletedRow] = []
  /// By `Bucket.rawValue`; `.key` stays empty.
  private(set) var changes: [[Key: Change]] = Array(repeating: [:], count: Bucket.allCases.count)
  private(set) var operations = 0
  /// Approximate size of the rows in the file.
  private(set) var estimatedBytes = 0
  /// What the appended and deleted rows add to the checksums of the store.
  var checksums: StoreChecksums = StoreChecksums()
  private var arena = Arena()

  deinit { free(rowMemory.baseAddress) }

  var isEmpty: Bool { operations == 0 }

  func appendRow(_ revision: Revision, _ checksum: RowChecksum, record: Bytes) {
    checksums.add(checksum, at: revision)
    if rowCount == rowMemory.count { resizeRows(max(64, rowCount * 2)) }
    rowMemory.initializeElement(
      at: rowCount, to: Row(revision: revision, checksum: checksum, record: arena.copy(record)))
    rowCount += 1
    operations += 1
    estimatedBytes += record.count + Self.rowOverhead
  }

  func deleteRow(_ revision: Revision, isTombstone: Bool) {
    let deleted = DeletedRow(revision: revision, isTombstone: isTombstone)
    operations += 1
    // Compactions delete in ascending order, so this is nearly always an append.
    guard let last = deletions.last, revision <= last.revision else { return deletions.append(deleted) }
    let place = deletions.firstIndex { $0.revision >= revision } ?? deletions.count
    if deletions[place].revision != revision { deletions.insert(deleted, at: place) }
  }

  func change(_ bucket: Bucket, _ key: Bytes, _ change: Change) {
    changes[Int(bucket.rawValue)][Key(key)] = change
    operations += 1
    if case .put(let value) = change { estimatedBytes += key.count + value.count + Self.rowOverhead }
  }

  func change(_ bucket: Bucket, _ key: Bytes) -> Change? {
    let bucketChanges = changes[Int(bucket.rawValue)]
    return bucketChanges.isEmpty ? nil : bucketChanges[Key(key)]
  }

  func hides(_ revision: Revision) -> Bool {
    guard let last = deletions.last, revision <= last.revision else { return false }
    let place = deletions.lowerBound { $0.revision < revision }
    return deletions[place].revision == revision
  }

  func row(at revision: Revision) -> Row? {
    guard let first = rows.first, revision >= first.revision else { return nil }
    // Most transactions change one key. Then the row's position is the distance from the first.
    let guess = Int(revision.main &- first.revision.main)
    if guess < rows.count, rows[guess].revision == revision { return rows[guess] }
    let place = index(of: revision)
    return place < rows.count && rows[place].revision == revision ? rows[place] : nil
  }

  /// Position of the first row not below `revision`.
  func index(of revision: Revision) -> Int { rows.lowerBound { $0.revision < revision } }

  /// Empties the batch for reuse and keeps a limited part of its memory.
  func reset() {
    if rowCount > Limits.Store.spareBatchRows { resizeRows(64) }
    rowCount = 0
    deletions.removeAll(keepingCapacity: deletions.count <= Limits.Store.spareBatchRows)
    for place in changes.indices where !changes[place].isEmpty { changes[place] = [:] }
    operations = 0
    estimatedBytes = 0
    checksums = StoreChecksums()
    arena.reset()
  }

  private func resizeRows(_ capacity: Int) {
    guard let block = realloc(rowMemory.baseAddress, capacity * MemoryLayout<Row>.stride) else {
      broken("no memory for \(capacity) rows")
    }
    rowMemory = UnsafeMutableBufferPointer(
      start: block.bindMemory(to: Row.self, capacity: capacity), count: capacity)
  }

  /// Key, node header and index entry of a row in the file.
  private static let rowOverhead = 18 + 8 + 2
}

/// Memory for records: chunks that never move, and are freed or reused as a whole.
private struct Arena: ~Copyable {
  private var chunks: [UnsafeMutableRawBufferPointer] = []
  private var current = 0
  private var used = 0

  mutating func copy(_ bytes: Bytes) -> UnsafeRawBufferPointer {
    let place = space(for: bytes.count)
    bytes.withUnsafeBytes { place.copyMemory(from: $0) }
    return UnsafeRawBufferPointer(place)
  }

  private mutating func space(for count: Int) -> UnsafeMutableRawBufferPointer {
    while current < chunks.count {
      if chunks[current].count - used >= count {
        defer { used += count }
        return UnsafeMutableRawBufferPointer(rebasing: chunks[current][used..<used + count])
      }
      current += 1
      used = 0
    }
    chunks.append(.allocate(byteCount: max(count, Self.chunkBytes), alignment: 16))
    used = count
    return UnsafeMutableRawBufferPointer(rebasing: chunks[current][..<count])
  }

  mutating func reset() {
    while chunks.count > Limits.Store.spareBatchChunks, let last = chunks.popLast() { last.deallocate() }
    // Chunks of very large records are freed.
    for place in chunks.indices.reversed() where chunks[place].count > Self.chunkBytes {
      chunks.remove(at: place).deallocate()
    }
    current = 0
    used = 0
  }

  deinit { for chunk in chunks { chunk.deallocate() } }

  private static let chunkBytes = 256 * 1024
}
