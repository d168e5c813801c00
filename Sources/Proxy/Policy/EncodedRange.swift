import EtcdBase
import EtcdWire

/// The fields of a `RangeRequest` that a proxy needs, read in place so that cached and forwarded reads avoid a full decode.
package struct EncodedRange: ~Escapable {
  private static var keyTag: UInt8 { 1 << 3 | 2 }
  private static var endTag: UInt8 { 2 << 3 | 2 }
  private static var revisionTag: UInt8 { 4 << 3 }
  private static var serializableTag: UInt8 { 7 << 3 }

  private var isSerializable: Bool = false
  private var revision: Int64 = 0
  private var key: ByteSpan
  private var end: ByteSpan
  /// The fields after the keys, which are all numbers.
  private var options: ByteSpan

  /// Nil unless the message is encoded as clients do it: the key, the end, and then numbers with tags of one byte. Anything else must be
  /// decoded, because a member could find another key in it.
  @_lifetime(copy message)
  init?(_ message: ByteSpan) {
    key = message.prefix(0)
    end = message.prefix(0)
    var reader = WireReader(message)
    do throws(DecodeError) {
      if reader.nextByte == Self.keyTag {
        _ = try reader.tag()
        key = try reader.raw()
      }
      if reader.nextByte == Self.endTag {
        _ = try reader.tag()
        end = try reader.raw()
      }
      options = message.extracting(last: reader.remaining)
      while let tag = reader.nextByte {
        guard tag > Self.endTag, tag < 0x80, tag & 7 == 0 else { return nil }
        let (_, value) = (try reader.tag(), try reader.varint())
        if tag == Self.serializableTag { isSerializable = value != 0 }
        if tag == Self.revisionTag { revision = Int64(bitPattern: value) }
      }
    } catch { return nil }
  }

  package static func isSerializable(_ message: ByteSpan) throws(RPCStatus) -> Bool {
    if let range = EncodedRange(message) { return range.isSerializable }
    return try message.decoded(RangeRequest.self).serializable
  }

  package static func extent(_ message: ByteSpan) throws(RPCStatus) -> (
    isSingle: Bool, revision: Int64
  ) {
    if let range = EncodedRange(message) { return (range.end.isEmpty, range.revision) }
    let range = try message.decoded(RangeRequest.self)
    return (range.rangeEnd.isEmpty, range.revision)
  }

  /// Calls `use` with the request in a namespace, which needs no allocation. Returns false instead if the request must be decoded for that,
  /// as one without an end must.
  package static func withPrefix(
    _ prefix: Bytes, _ message: ByteSpan, _ use: (ByteSpan) -> Void
  ) -> Bool {
    guard let range = EncodedRange(message), range.end.count != 1 || range.end[0] != 0 else { return false }
    func size(_ key: ByteSpan) -> Int { 1 + WireSize.delimited(prefix.count + key.count) }
    let count = size(range.key) + (range.end.isEmpty ? 0 : size(range.end)) + range.options.count
    func write(_ tag: UInt8, _ key: ByteSpan, to writer: inout WireWriter) {
      writer.byte(tag)
      writer.varint(UInt64(prefix.count + key.count))
      writer.raw(prefix.span)
      writer.raw(key)
    }
    WireWriter.withTemporary(count: count) { writer in
      write(keyTag, range.key, to: &writer)
      if !range.end.isEmpty { write(endTag, range.end, to: &writer) }
      writer.raw(range.options)
    } use: {
      use($0)
    }
    return true
  }
}
