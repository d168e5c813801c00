import EtcdBase

/// The checksums of one row: of its whole record, and of its head. The head is the key with its revisions and its version, which is all that
/// the key index needs.
package struct RowChecksum {
  let whole: UInt32
  /// The head's CRC. Its three lowest bits are replaced by flags.
  private var bits: UInt32

  private static let tombstoneFlag: UInt32 = 1
  private static let suspectFlag: UInt32 = 2
  private static let removedFlag: UInt32 = 4
  private static let flags: UInt32 = 7

  package init(_ record: UnsafeRawBufferPointer, isTombstone: Bool) {
    let head: UnsafeRawBufferPointer = Self.head(of: record)
    var crc: CRC32C = CRC32C()
    crc.update(head)
    bits = crc.value & ~Self.flags | (isTombstone ? Self.tombstoneFlag : 0)
    crc.update(UnsafeRawBufferPointer(rebasing: record[head.count...]))
    whole = crc.value
  }

  /// The form in a row index.
  package var stored: UInt64 { UInt64(whole) << 32 | UInt64(headAndKind) }

  package init(stored: UInt64) {
    whole = UInt32(truncatingIfNeeded: stored >> 32)
    bits = UInt32(truncatingIfNeeded: stored) & ~(Self.suspectFlag | Self.removedFlag)
  }

  var headAndKind: UInt32 { bits & ~(Self.suspectFlag | Self.removedFlag) }
  package var isTombstone: Bool { bits & Self.tombstoneFlag != 0 }
  /// The checksum was computed from a file in which this row may be damaged.
  package var isSuspect: Bool { bits & Self.suspectFlag != 0 }
  var isRemoved: Bool { bits & Self.removedFlag != 0 }

  mutating func markSuspect() { bits |= Self.suspectFlag }
  mutating func markRemoved() { bits |= Self.removedFlag }

  package func matches(_ record: UnsafeRawBufferPointer, isTombstone: Bool) -> Bool {
    var crc: CRC32C = CRC32C()
    crc.update(record)
    return crc.value == whole
      && bits & (Self.tombstoneFlag | Self.suspectFlag) == (isTombstone ? Self.tombstoneFlag : 0)
  }

  /// The head of a damaged record, which is a valid record without a value. Empty if the head is damaged too.
  package func intactHead(of record: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
    let isIntact: Bool = RowChecksum(record, isTombstone: isTombstone).headAndKind == headAndKind
    return isIntact ? Self.head(of: record) : UnsafeRawBufferPointer(start: nil, count: 0)
  }

  /// The bytes before and behind the value, field 5 of mvccpb.KeyValue. Together they are a record with the same key, revisions and lease.
  package static func withoutValue(_ record: UnsafeRawBufferPointer) -> (
    head: UnsafeRawBufferPointer, tail: UnsafeRawBufferPointer
  ) {
    let head: UnsafeRawBufferPointer = head(of: record)
    let rest: UnsafeRawBufferPointer = UnsafeRawBufferPointer(rebasing: record[head.count...])
    var reader: ByteReader = ByteReader(rest.span)
    guard reader.byte() == 5 << 3 | 2, let length: UInt64 = reader.varint(), length <= reader.remaining else {
      return (head, rest)
    }
    return (head, UnsafeRawBufferPointer(rebasing: rest[(reader.offset + Int(length))...]))
  }

  /// Fields 1 to 4 of mvccpb.KeyValue. Any bytes have a head, possibly an empty one.
  private static func head(of record: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
    var end: Int = 0
    // Every put passes here. Only the key's length is decoded; the three numbers are skipped.
    while end < record.count, case let tag = record[end], tag <= 4 << 3 {
      var next: Int = end &+ 1
      if tag == 1 << 3 | 2 {
        var reader: ByteReader = ByteReader(UnsafeRawBufferPointer(rebasing: record[next...]).span)
        guard let length: UInt64 = reader.varint(), length <= reader.remaining else { break }
        next &+= reader.offset &+ Int(truncatingIfNeeded: length)
      } else {
        let limit: Int = min(record.count, next &+ 10)
        while next < limit, record[next] >= 0x80 { next &+= 1 }
        guard tag & 7 == 0, next < limit else { break }
        next &+= 1
      }
      end = next
    }
    return UnsafeRawBufferPointer(rebasing: record[..<end])
  }
}
