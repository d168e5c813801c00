import EtcdBase

/// A message with a protobuf form.
package protocol WireMessage: Sendable, Equatable {
  init()
  /// The exact number of bytes that `encode(to:)` writes.
  var encodedSize: Int { get }
  /// Writes the fields in ascending order of their numbers, as etcd does.
  func encode(to writer: inout WireWriter)
  /// Reads all fields and merges them into the message, by protobuf's rules.
  mutating func merge(from reader: inout WireReader) throws(DecodeError)
}

extension WireMessage {
  /// The encoded message.
  package func encoded() -> Bytes {
    let size = encodedSize
    // An array that is filled in place needs a search for its type's metadata, which costs more than to copy a short message.
    if size <= Self.shortBytes {
      return WireWriter.withTemporary(count: size) {
        encode(to: &$0)
      } use: {
        Bytes($0)
      }
    }
    return Bytes(encoding: size) { encode(to: &$0) }
  }

  private static var shortBytes: Int { 1024 }

  /// Appends the encoded message to `output`.
  package func append(to output: inout ByteWriter) {
    output.append(count: encodedSize) { encode(to: &$0) }
  }

  package init(decoding buffer: ByteSpan) throws(DecodeError) {
    self.init()
    var reader = WireReader(buffer)
    try merge(from: &reader)
  }

  package init(decoding bytes: Bytes) throws(DecodeError) { try self.init(decoding: bytes.span) }

  package init(decoding bytes: ArraySlice<UInt8>) throws(DecodeError) {
    try self.init(decoding: bytes.span)
  }
}

/// An enum of a message. Keeps numbers without a name.
package protocol WireEnum: RawRepresentable, Hashable, Sendable where RawValue == Int32 {
  init(rawValue: Int32)
}
