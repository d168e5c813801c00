import Base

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

  /// Fields 1 to 4 of mvccpb.KeyValue. Any bytes have a head, possibly an empty one.
  private static func head(of record: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
    var reader: ByteReader = ByteReader(record)
    var end: Int = 0
    while end < record.count, record[end] <= 4 << 3, let tag: UInt64 = reader.varint(),
      let number: UInt64 = reader.varint()
    {
      guard tag == 1 << 3 | 2 ? reader.raw(Int(clamping: number)) != nil : tag & 7 == 0 else { break }
      end = reader.offset
    }
    return UnsafeRawBufferPointer(rebasing: record[..<end])
  }
}
