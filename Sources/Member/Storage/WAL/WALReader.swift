import EtcdBase
import EtcdDisk
import EtcdWire

/// Reads the records of several files in order, and checks lengths and checksums.
///
/// Nothing is trusted before it is checked: a length is limited before it is used, a number is compared before it
/// becomes an index. As etcd 3.4: wal/decoder.go.
final class WALReader {
  /// One valid record. `data` points into the reader's buffer and is valid until the next one is read.
  struct Record {
    var kind: UInt64
    var checksum: UInt32
    var data: UnsafeRawBufferPointer
    /// False if a bit without a meaning has changed. No checksum covers those.
    var isClean = true
  }

  enum Step {
    case record(Record)
    /// The end of the last file, or a zero word in it.
    case end
    /// The last file ends inside a record, or part of a record was never written: a power failure interrupted the
    /// write.
    case torn
  }

  private let files: [any DiskFile]
  private let knownEnd: Int?
  /// Of the files before the current one.
  private var finishedBytes: Int = 0
  private var current = 0
  /// Offset behind the last valid record of the current file.
  private(set) var offset = 0
  /// Offset of the record that was read last, or could not be read.
  private var start = 0
  private var chain = CRC32C()
  /// True once a record with padding was read.
  private var isPadded = false

  private var buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 20, alignment: 16)
  /// Offset of the buffer in the current file, and the number of bytes in it.
  private var bufferOffset = 0
  private var filled = 0
  /// Set for a background scrub. Recent records were written past the page cache, so it reads them from the disk.
  var pace: ReadPace?

  /// `files` must stay open while the reader is used.
  ///
  /// - Parameter end: the offset in the last file at which the log is known to end. Any earlier end of a file then is damage.
  init(_ files: [any DiskFile], end: Int? = nil) {
    self.files = files
    knownEnd = end
  }
  deinit { buffer.deallocate() }

  var checksum: UInt32 { chain.value }
  var readBytes: Int { finishedBytes + offset }
  var path: String { files[min(current, files.count - 1)].path }

  func damaged(_ damage: WALDamage) -> WALError { .damaged(damage, path: path, offset: start) }

  func next() throws(WALError) -> Step {
    while current < files.count {
      start = offset
      if let knownEnd, isLastFile, offset >= knownEnd { return .end }
      let word = try bytes(at: offset, count: 8)
      if word.count == 0 || (word.count == 8 && word.allSatisfy { $0 == 0 }) {
        if try isInterrupted() { throw damaged(.undecodable) }
        if knownEnd != nil, isLastFile || offset == 0 { throw damaged(.lostRecords) }
        if current == files.count - 1 { return .end }
        finishedBytes += offset
        current += 1
        (offset, bufferOffset, filled) = (0, 0, 0)
        continue
      }
      if word.count < 8 { return try tornHere() }
      return try record(UInt64(littleEndian: word.loadUnaligned(as: UInt64.self)))
    }
    return .end
  }

  /// Call it at the end, torn or not. True if a record of an fsync follows (see `WALOptions.marksSyncs`): a power failure may leave
  /// later sectors of the last write, but no later write that began after an fsync.
  func isFollowedBySyncedWrite() throws(WALError) -> Bool {
    var (position, zeros): (Int, Int) = (offset / 8 * 8 + 8, 0)
    while zeros < Limits.Scrub.holeBytes, case let word = try bytes(at: position, count: 8), word.count == 8 {
      let length: UInt64 = word.u64(0)
      zeros = length == 0 ? zeros + 8 : 0
      if length != 0, try isSyncMark(at: position, length) { return true }
      position += 8
    }
    return false
  }

  /// True if a checksum record is here, and the next record continues from its value.
  private func isSyncMark(at position: Int, _ word: UInt64) throws(WALError) -> Bool {
    let length: Int = Int(word & 0x00ff_ffff_ffff_ffff)
    guard (4...8).contains(length), let mark: Record = parse(try bytes(at: position + 8, count: length)),
      mark.kind == WALRecordKind.checksum.rawValue, case let next = try bytes(at: position + 16, count: 8),
      next.count == 8,
      case let nextLength = Int(next.u64(0) & 0x00ff_ffff_ffff_ffff), nextLength < Limits.WAL.recordBytes,
      let record: Record = parse(try bytes(at: position + 24, count: nextLength)), !record.data.isEmpty
    else { return false }
    var chain: CRC32C = CRC32C(mark.checksum)
    chain.update(record.data)
    return chain.value == record.checksum
  }

  private var isLastFile: Bool { current == files.count - 1 }

  private func tornHere() throws(WALError) -> Step {
    if isLastFile { return .torn }
    throw damaged(.shortFile)
  }

  private func record(_ word: UInt64) throws(WALError) -> Step {
    let length = Int(word & 0x00ff_ffff_ffff_ffff)
    let padding = word >> 63 == 1 ? Int((word >> 56) & 7) : 0
    if length >= Limits.WAL.recordBytes - padding { throw damaged(.oversized) }
    if isMisaligned(word, length, padding) { throw damaged(.undecodable) }
    let frame = try bytes(at: offset + 8, count: length + padding)
    if contradicts(frame, length) { throw damaged(.undecodable) }
    if frame.count < length + padding { return try tornHere() }
    guard var record = parse(UnsafeRawBufferPointer(rebasing: frame[..<length])) else {
      if try isTorn(length) { return .torn }
      throw damaged(.undecodable)
    }
    if record.kind == WALRecordKind.checksum.rawValue {
      // A new chain accepts any value. A running one must have exactly this value.
      if chain.value != 0, chain.value != record.checksum { throw damaged(.chain) }
      chain = CRC32C(record.checksum)
    } else {
      var value = chain
      value.update(record.data)
      if value.value != record.checksum {
        if try isTorn(length) { return .torn }
        throw damaged(.checksum)
      }
      chain = value
    }
    offset += 8 + length + padding
    isPadded = isPadded || padding > 0
    let highByte = padding > 0 ? 0x80 | UInt64(padding) : 0
    record.isClean = record.isClean && word >> 56 == highByte && frame[length...].allSatisfy { $0 == 0 }
    return .record(record)
  }

  /// True if a word of zeros is followed by the head of a record in the same sector. A sector is written as a whole
  /// or not at all, so the word was a length, and this is not the end. Other bytes behind the end are ignored, as in
  /// etcd 3.4.
  private func isInterrupted() throws(WALError) -> Bool {
    let rest = try bytes(at: offset, count: sectorBytes - offset % sectorBytes)
    guard rest.count > 8 else { return false }
    let head = rest[8...].prefix(3)
    let kinds = WALRecordKind.metadata.rawValue...WALRecordKind.snapshot.rawValue
    return head.enumerated().allSatisfy { place, byte in
      place == 0 ? byte == 1 << 3 : place == 1 ? kinds.contains(UInt64(byte)) : byte == 2 << 3
    }
  }

  // A damaged length could point past the end of the file, or over sectors that were never written. That would look
  // like a torn write, and all acknowledged records behind it would be cut off. Two checks detect this.

  /// True if the padding does not fit the length. etcd 2 did not pad. A log that has padding keeps it.
  private func isMisaligned(_ word: UInt64, _ length: Int, _ padding: Int) -> Bool {
    let wanted = (8 - length % 8) % 8
    return word >> 63 == 1 ? padding != wanted : isPadded && wanted != 0
  }

  /// True if the record's head, as far as it was written, has another length than the frame: its last field is the
  /// data, with a length of its own.
  private func contradicts(_ frame: UnsafeRawBufferPointer, _ length: Int) -> Bool {
    guard let (head, end) = endOfRecord(frame), end != length else { return false }
    // The head may lie on two sectors, of which the second was never written.
    let border = sectorBytes - (offset + 8) % sectorBytes
    return head <= border || !frame[border..<min(border + sectorBytes, frame.count)].allSatisfy { $0 == 0 }
  }

  /// True if a sector that holds a part of the record is all zero: it never reached the disk, since a sector is
  /// written as a whole or not at all. Only in the last file, since earlier ones were synced completely.
  ///
  /// etcd 3.4 (wal/decoder.go, isTornEntry) looks only at the record's own bytes in each sector. If these are padding,
  /// which is zero, a damaged record passes for torn, and all acknowledged records behind it are cut off.
  private func isTorn(_ length: Int) throws(WALError) -> Bool {
    guard isLastFile else { return false }
    let end = offset + 8 + length
    for sector in stride(from: (offset + 8) / sectorBytes * sectorBytes, to: end, by: sectorBytes) {
      if try bytes(at: sector, count: sectorBytes).allSatisfy({ $0 == 0 }) { return true }
    }
    return false
  }

  /// Bytes of the current file. Fewer than requested only at its end. Valid until the next call.
  private func bytes(at position: Int, count: Int) throws(WALError) -> UnsafeRawBufferPointer {
    let isThere = position >= bufferOffset && position + count <= bufferOffset + filled
    if !isThere { try fill(from: position, count: count) }
    let start = min(position - bufferOffset, filled)
    let end = min(start + count, filled)
    return UnsafeRawBufferPointer(rebasing: buffer[start..<end])
  }

  private func fill(from position: Int, count: Int) throws(WALError) {
    if count > buffer.count {
      buffer.deallocate()
      buffer = .allocate(byteCount: count + (1 << 20), alignment: 16)
    }
    bufferOffset = position
    filled = 0
    let file = files[current]
    filled = try onDisk { () throws(DiskError) in try file.read(into: buffer, at: position) }
    pace?.didRead(bytes: filled)
  }

  private func parse(_ bytes: UnsafeRawBufferPointer) -> Record? {
    var fields = FieldReader(bytes.span)
    var record = Record(kind: 0, checksum: 0, data: UnsafeRawBufferPointer(start: nil, count: 0))
    while let field = fields.next() {
      switch field {
      case .number(1, let value): record.kind = value
      case .number(2, let value):
        record.checksum = UInt32(truncatingIfNeeded: value)
        if value > UInt64(UInt32.max) { record.isClean = false }
      case .bytes(3, let data): record.data = data.pointer
      case .number(3, _), .bytes(1, _), .bytes(2, _): return nil
      default: record.isClean = false
      }
    }
    return fields.isBroken ? nil : record
  }
}

/// A disk writes this many bytes as a whole. As etcd 3.4: wal/decoder.go, minSectorSize.
private let sectorBytes = 512

/// The end of a log record's head (everything before the bytes of its data) and of the whole record, even if that
/// much is not there. Nil if this is no such head.
private func endOfRecord(_ bytes: UnsafeRawBufferPointer) -> (head: Int, end: Int)? {
  var reader = ByteReader(bytes.span)
  guard reader.varint() == 1 << 3, let kind = reader.varint(), reader.varint() == 2 << 3,
    reader.varint() != nil
  else { return nil }
  if kind == WALRecordKind.checksum.rawValue { return (reader.offset, reader.offset) }
  guard reader.varint() == 3 << 3 | 2, let count = reader.varint(), count < UInt64(Limits.WAL.recordBytes)
  else { return nil }
  return (reader.offset, reader.offset + Int(count))
}
