import CEtcdShim
import EtcdBackend
import EtcdBase
import EtcdChecksums
import Glibc

// The row index is a file beside a large store that lists every row with its checksum, but without its value. A start builds the key index
// from it instead of reading the whole store.
//
// It is only a cache. It is used only if its rows add up to the checksums in the store's newest commit, so an index that is stale, damaged
// or from another store costs a full scan and nothing else.
//
// Format: the magic, then blocks. A block is its length (4 bytes), the CRC-32C of its content (4 bytes), and the content: the number of
// deleted rows, their revisions, and then appended rows to the end. A row is its revision, its `RowChecksum`, and the length and bytes of its
// record without the value. Revisions are two varints.
//
// Each commit appends its block before it is written to the store, so after a crash the index is at most one block ahead. A block is
// fsynced only if it has deletions: appended rows that a power failure has lost are read from the end of the store.

/// A row index, mapped for reading.
struct RowIndex {
  typealias Slice = UnsafeRawBufferPointer

  static let suffix: String = ".index"
  static let magic: Bytes = "etcd-row-index/1".bytes
  private let file: BoltFile

  /// Nil if there is no such file, or it has another format.
  init?(path: String) {
    guard let file: BoltFile = try? BoltFile(path: path), file.bytes.starts(with: Self.magic) else {
      return nil
    }
    self.file = file
  }

  /// Visits the content of each block up to the first one that is torn or damaged, with the offset of its end.
  func forEachBlock(_ visit: (_ content: Slice, _ end: Int) -> Bool) {
    defer { withExtendedLifetime(file) {} }
    var offset: Int = Self.magic.count
    while file.bytes.count - offset >= 8, case let length = Int(file.bytes.u32(offset)),
      length > 0, length <= file.bytes.count - offset - 8
    {
      let content: Slice = Slice(rebasing: file.bytes[(offset + 8)..<(offset + 8 + length)])
      var crc: CRC32C = CRC32C()
      crc.update(content)
      guard crc.value == file.bytes.u32(offset + 4), visit(content, offset + 8 + length) else { return }
      offset += 8 + length
    }
  }

  /// Visits the changes of a block in order. False if the block cannot be read, or `appended` has rejected a row.
  static func read(
    _ content: Slice, deleted: (Revision) -> Void, appended: (Revision, RowChecksum, _ head: Slice) -> Bool
  ) -> Bool {
    var reader: ByteReader = ByteReader(content.span)
    func revision(_ reader: inout ByteReader) -> Revision? {
      guard let main: UInt64 = reader.varint(), let sub: UInt64 = reader.varint() else { return nil }
      return Revision(main: Int64(bitPattern: main), sub: Int64(bitPattern: sub))
    }
    guard let deletions: UInt64 = reader.varint() else { return false }
    for _ in 0..<deletions {
      guard let revision: Revision = revision(&reader) else { return false }
      deleted(revision)
    }
    while !reader.isAtEnd {
      guard let revision: Revision = revision(&reader), let checksum: UInt64 = reader.bigEndian(),
        let length: UInt64 = reader.varint(), length <= reader.remaining,
        let head: Slice = reader.raw(Int(length))?.pointer,
        appended(revision, RowChecksum(stored: checksum), head)
      else { return false }
    }
    return true
  }
}

/// Appends to a row index. A failed write, as on a full disk, removes the file. Used by one thread at a time.
final class RowIndexWriter {
  /// The length of the file's valid part, and the number of rows and deletions in it.
  struct Extent: Sendable {
    var bytes: Int = RowIndex.magic.count
    var entries: Int = 0
  }

  let path: String
  private var descriptor: Int32
  private(set) var extent: Extent
  private var block: ByteWriter = ByteWriter()

  /// Creates the file, in place of any other of this name.
  init(creating path: String) {
    unlink(path)
    (self.path, extent) = (path, Extent())
    descriptor = cshim_open(path, O_RDWR | O_CREAT | O_EXCL, 0o600)
    RowIndex.magic.withUnsafeBytes { write($0, at: 0) }
  }

  /// Continues behind the valid part of an existing file.
  init(continuing path: String, _ extent: Extent) {
    (self.path, self.extent) = (path, extent)
    descriptor = cshim_open(path, O_RDWR, 0)
    if isIntact, ftruncate(descriptor, extent.bytes) != 0 { discard() }
  }

  deinit { if isIntact { close(descriptor) } }

  /// False after a failure.
  var isIntact: Bool { descriptor >= 0 }

  /// True if somebody has removed the file.
  var isUnlinked: Bool {
    var status: stat = stat()
    return fstat(descriptor, &status) != 0 || status.st_nlink == 0
  }

  /// Adds a row of a whole store. Call `finish` after the last one.
  func add(_ revision: Revision, _ checksum: RowChecksum, _ record: UnsafeRawBufferPointer) {
    if block.isEmpty { Self.begin(&block, deletions: []) }
    Self.append(revision, checksum, record, to: &block)
    extent.entries += 1
    if block.count >= Limits.Store.indexBlockBytes { flush() }
  }

  /// Makes the file durable. False if it could not be written.
  @discardableResult func finish() -> Bool {
    flush()
    if isIntact, fdatasync(descriptor) != 0 { discard() }
    return isIntact
  }

  /// The block of a commit.
  struct Block {
    let bytes: Bytes
    let entries: Int

    init(_ batch: Batch) {
      var block: ByteWriter = ByteWriter()
      RowIndexWriter.begin(&block, deletions: batch.deletions)
      for row in batch.rows where !batch.hides(row.revision) {
        RowIndexWriter.append(row.revision, row.checksum, row.record, to: &block)
      }
      (bytes, entries) = (block.bytes, batch.deletions.count + batch.rows.count)
    }
  }

  func append(_ commit: Block) {
    block.append(commit.bytes)
    extent.entries += commit.entries
    flush()
  }

  func discard() {
    if isIntact { close(exchange(&descriptor, with: -1)) }
    unlink(path)
  }

  private static func begin(_ block: inout ByteWriter, deletions: [Batch.DeletedRow]) {
    block.append(bigEndian: 0 as UInt64)
    block.append(varint: UInt64(deletions.count))
    for row in deletions { append(row.revision, to: &block) }
  }

  private static func append(_ revision: Revision, to block: inout ByteWriter) {
    block.append(varint: UInt64(bitPattern: revision.main))
    block.append(varint: UInt64(bitPattern: revision.sub))
  }

  private static func append(
    _ revision: Revision, _ checksum: RowChecksum, _ record: UnsafeRawBufferPointer, to block: inout ByteWriter
  ) {
    let (head, tail): (UnsafeRawBufferPointer, UnsafeRawBufferPointer) = RowChecksum.withoutValue(record)
    append(revision, to: &block)
    block.append(bigEndian: checksum.stored)
    block.append(varint: UInt64(head.count + tail.count))
    block.append(head)
    block.append(tail)
  }

  private func flush() {
    defer { block.removeAll(keeping: Limits.Store.indexBlockBytes * 2) }
    guard !block.isEmpty, isIntact else { return }
    guard let length: UInt32 = UInt32(exactly: block.count - 8) else { return discard() }
    var crc: CRC32C = CRC32C()
    block.withUnsafeBytes { crc.update(UnsafeRawBufferPointer(rebasing: $0[8...])) }
    block.patch(bigEndian: length.byteSwapped, at: 0)
    block.patch(bigEndian: crc.value.byteSwapped, at: 4)
    let bytes: UnsafeRawBufferPointer = UnsafeRawBufferPointer(block.part(at: 0, count: block.count))
    write(bytes, at: extent.bytes)
    extent.bytes += bytes.count
  }

  private func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) {
    if pwrite(descriptor, bytes.baseAddress, bytes.count, offset) != bytes.count { discard() }
  }
}
