import EtcdBase
import EtcdWire

/// The value of a row in place: an encoded mvccpb.KeyValue, read field by field without a copy.
///
/// Rows were written by this program or checked when they were imported. An unreadable one is damaged.
struct StoredRecord {
  let raw: UnsafeRawBufferPointer

  static let keyTag: UInt32 = 1 << 3 | 2
  fileprivate static let createTag: UInt32 = 2 << 3
  fileprivate static let modifiedTag: UInt32 = 3 << 3
  fileprivate static let versionTag: UInt32 = 4 << 3
  private static let valueTag: UInt32 = 5 << 3 | 2
  private static let leaseTag: UInt32 = 6 << 3

  init(_ raw: UnsafeRawBufferPointer) { self.raw = raw }

  /// The fields that the index needs at start, read in one pass.
  struct Summary {
    var key = UnsafeRawBufferPointer(start: nil, count: 0)
    var created: Int64 = 0
    var modified: Int64 = 0
    var version: Int64 = 0
    var lease = LeaseID.none
  }

  var summary: Summary {
    var summary = Summary()
    forEachField { tag, reader throws(DecodeError) in
      switch tag {
      case Self.keyTag: summary.key = try reader.raw().pointer
      case Self.createTag: summary.created = try reader.int64()
      case Self.modifiedTag: summary.modified = try reader.int64()
      case Self.versionTag: summary.version = try reader.int64()
      case Self.leaseTag: summary.lease = LeaseID(try reader.int64())
      default: try reader.skip(tag)
      }
    }
    return summary
  }

  var lease: LeaseID { summary.lease }

  var value: UnsafeRawBufferPointer {
    var value = UnsafeRawBufferPointer(start: nil, count: 0)
    forEachField { tag, reader throws(DecodeError) in
      if tag == Self.valueTag { value = try reader.raw().pointer } else { try reader.skip(tag) }
    }
    return value
  }

  var decoded: KeyValue {
    do throws(DecodeError) { return try KeyValue(decoding: raw.span) } catch { unreadable(error) }
  }

  var decodedWithoutValue: KeyValue {
    let (head, tail): (UnsafeRawBufferPointer, UnsafeRawBufferPointer) = withoutValue
    return (Bytes(head) + tail).withUnsafeBytes { StoredRecord($0).decoded }
  }

  /// The encoded fields before and behind the value. Together they are the record without its value.
  var withoutValue: (head: UnsafeRawBufferPointer, tail: UnsafeRawBufferPointer) {
    var start = raw.count
    var end = raw.count
    forEachField { tag, reader throws(DecodeError) in
      // The value's tag is one byte and has just been read.
      let before = raw.count - reader.remaining - 1
      try reader.skip(tag)
      if tag == Self.valueTag {
        start = before
        end = raw.count - reader.remaining
      }
    }
    return (
      UnsafeRawBufferPointer(rebasing: raw[..<start]), UnsafeRawBufferPointer(rebasing: raw[end...])
    )
  }

  private func forEachField(_ visit: (UInt32, inout WireReader) throws(DecodeError) -> Void) {
    var reader = WireReader(raw.span)
    do throws(DecodeError) {
      while true {
        let tag = try reader.tag()
        if tag == 0 { return }
        try visit(tag, &reader)
      }
    } catch { unreadable(error) }
  }

  private func unreadable(_ error: DecodeError) -> Never {
    damaged("a row of \(raw.count) bytes is no record: \(error)")
  }
}

/// A record without value and lease, made from the index. It has the bytes that `StoredRecord.withoutValue` would have.
struct IndexedPair {
  let key: UnsafeRawBufferPointer
  let created: Int64
  let modified: Int64
  let version: Int64

  var byteCount: Int {
    (key.isEmpty ? 0 : 1 + WireSize.delimited(key.count)) + size(created) + size(modified) + size(version)
  }

  func append(to output: inout ByteWriter) {
    append(Int64(key.count), tag: StoredRecord.keyTag, to: &output)
    output.append(key)
    append(created, tag: StoredRecord.createTag, to: &output)
    append(modified, tag: StoredRecord.modifiedTag, to: &output)
    append(version, tag: StoredRecord.versionTag, to: &output)
  }

  private func size(_ number: Int64) -> Int {
    number == 0 ? 0 : 1 + WireSize.varint(UInt64(bitPattern: number))
  }

  private func append(_ number: Int64, tag: UInt32, to output: inout ByteWriter) {
    if number == 0 { return }
    output.append(UInt8(tag))
    output.append(varint: UInt64(bitPattern: number))
  }
}
