import EtcdBase
import EtcdWire

/// A stored record as a reply shows it. For a client in a namespace, the first bytes of each key are left out.
///
/// That happens here and not afterwards, because a large reply is sent in slices and its length comes first.
struct ReplyRecord {
  /// The length of the shortened key, or 0 if `rest` needs no key field in front of it.
  private var keyBytes: Int = 0
  /// The shortened key and all later fields.
  private(set) var rest: UnsafeRawBufferPointer
  private(set) var count: Int

  @inline(__always)
  init(_ record: UnsafeRawBufferPointer, hiddenKeyBytes: Int) {
    rest = record
    count = record.count
    guard hiddenKeyBytes > 0, record.count > 2 else { return }
    // Nearly all keys are so short that their length takes one byte.
    guard record[1] < 0x80, Int(record[1]) > hiddenKeyBytes, record.count > 2 &+ hiddenKeyBytes else {
      shortenAnyKey(by: hiddenKeyBytes)
      return
    }
    keyBytes = Int(record[1]) &- hiddenKeyBytes
    count &-= hiddenKeyBytes
    rest = UnsafeRawBufferPointer(
      start: record.baseAddress?.advanced(by: 2 &+ hiddenKeyBytes), count: count &- 2)
  }

  @inline(never)
  private mutating func shortenAnyKey(by hiddenKeyBytes: Int) {
    var reader = WireReader(UnsafeRawBufferPointer(rebasing: rest[1...]).span)
    guard let key = try? reader.raw(), key.count >= hiddenKeyBytes else { return }
    keyBytes = key.count - hiddenKeyBytes
    rest = UnsafeRawBufferPointer(rebasing: rest[(rest.count - reader.remaining - keyBytes)...])
    count = rest.count + (keyBytes == 0 ? 0 : 1 + WireSize.varint(UInt64(keyBytes)))
  }

  /// Appends everything of the reply's field that precedes `rest`. `tailBytes` more will follow `rest`.
  @inline(__always)
  func appendHead(tag: UInt8, tailBytes: Int = 0, to output: inout ByteWriter) {
    let length = count + tailBytes
    if length < 1 << 14, keyBytes < 0x80 { return appendShortHead(tag: tag, length: length, to: &output) }
    output.append(tag)
    output.append(varint: UInt64(length))
    guard keyBytes > 0 else { return }
    output.append(UInt8(StoredRecord.keyTag))
    output.append(varint: UInt64(keyBytes))
  }

  /// The usual head, with one check of the output's capacity.
  @inline(__always)
  private func appendShortHead(tag: UInt8, length: Int, to output: inout ByteWriter) {
    let keyField = length < 0x80 ? 2 : 3
    let head = output.appendUninitialized(keyField &+ (keyBytes > 0 ? 2 : 0))
    (head[0], head[1]) = (tag, UInt8(truncatingIfNeeded: length))
    if length >= 0x80 { (head[1], head[2]) = (head[1] | 0x80, UInt8(truncatingIfNeeded: length >> 7)) }
    if keyBytes > 0 {
      (head[keyField], head[keyField &+ 1]) = (UInt8(StoredRecord.keyTag), UInt8(truncatingIfNeeded: keyBytes))
    }
  }

  @inline(__always)
  func append(tag: UInt8, tailBytes: Int = 0, to output: inout ByteWriter) {
    appendHead(tag: tag, tailBytes: tailBytes, to: &output)
    output.append(rest)
  }
}
