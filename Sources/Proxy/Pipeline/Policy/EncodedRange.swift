import EtcdBase
import EtcdWire

/// The fields of a `RangeRequest` that a proxy needs, read in place so that cached and forwarded reads avoid a full decode.
package struct EncodedRange {
  private static var keyTag: UInt8 { 1 << 3 | 2 }
  private static var endTag: UInt8 { 2 << 3 | 2 }
  private static var revisionTag: UInt8 { 4 << 3 }
  private static var serializableTag: UInt8 { 7 << 3 }

  private var isSerializable: Bool = false
  private var revision: Int64 = 0
  private var key: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0)
  private var end: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0)
  /// The fields after the keys, which are all numbers.
  private var options: UnsafeRawBufferPointer

  /// Nil unless the message is encoded as clients do it: the key, the end, and then numbers with tags of one byte. Anything else must be
  /// decoded, because a member could find another key in it.
  init?(_ message: UnsafeRawBufferPointer) {
    var reader = WireReader(message)
    var nextTag: UInt8? { reader.remaining > 0 ? message[message.count - reader.remaining] : nil }
    do throws(DecodeError) {
      if nextTag == Self.keyTag { (_, key) = (try reader.tag(), try reader.raw()) }
      if nextTag == Self.endTag { (_, end) = (try reader.tag(), try reader.raw()) }
      options = UnsafeRawBufferPointer(rebasing: message[(message.count - reader.remaining)...])
      while let tag = nextTag {
        guard tag > Self.endTag, tag < 0x80, tag & 7 == 0 else { return nil }
        let (_, value) = (try reader.tag(), try reader.varint())
        if tag == Self.serializableTag { isSerializable = value != 0 }
        if tag == Self.revisionTag { revision = Int64(bitPattern: value) }
      }
    } catch { return nil }
  }

  package static func isSerializable(_ message: UnsafeRawBufferPointer) throws(RPCStatus) -> Bool {
    if let range = EncodedRange(message) { return range.isSerializable }
    return try message.decoded(RangeRequest.self).serializable
  }

  package static func extent(_ message: UnsafeRawBufferPointer) throws(RPCStatus) -> (
    isSingle: Bool, revision: Int64
  ) {
    if let range = EncodedRange(message) { return (range.end.isEmpty, range.revision) }
    let range = try message.decoded(RangeRequest.self)
    return (range.rangeEnd.isEmpty, range.revision)
  }

  /// Calls `use` with the request in a namespace, which needs no allocation. Returns false instead if the request must be decoded for that,
  /// as one without an end must.
  package static func withPrefix(
    _ prefix: Bytes, _ message: UnsafeRawBufferPointer, _ use: (UnsafeRawBufferPointer) -> Void
  ) -> Bool {
    guard let range = EncodedRange(message), range.end.count != 1 || range.end[0] != 0 else { return false }
    func size(_ key: UnsafeRawBufferPointer) -> Int { 1 + WireSize.delimited(prefix.count + key.count) }
    let count = size(range.key) + (range.end.isEmpty ? 0 : size(range.end)) + range.options.count
    withUnsafeTemporaryAllocation(byteCount: count, alignment: 1) { memory in
      var writer = WireWriter(memory)
      func write(_ tag: UInt8, _ key: UnsafeRawBufferPointer) {
        writer.byte(tag)
        writer.varint(UInt64(prefix.count + key.count))
        prefix.withUnsafeBytes { writer.raw($0) }
        writer.raw(key)
      }
      write(keyTag, range.key)
      if !range.end.isEmpty { write(endTag, range.end) }
      writer.raw(range.options)
      use(UnsafeRawBufferPointer(rebasing: memory[..<count]))
    }
    return true
  }
}
