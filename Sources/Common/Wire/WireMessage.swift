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
      return withUnsafeTemporaryAllocation(byteCount: size, alignment: 1) { memory in
        var writer = WireWriter(memory)
        encode(to: &writer)
        writer.finish()
        return Bytes(UnsafeRawBufferPointer(memory))
      }
    }
    return Bytes(encoding: size) { encode(to: &$0) }
  }

  private static var shortBytes: Int { 1024 }

  /// Appends the encoded message to `output`.
  package func append(to output: inout ByteWriter) {
    var writer = WireWriter(output.appendUninitialized(encodedSize))
    encode(to: &writer)
    writer.finish()
  }

  package init(decoding buffer: UnsafeRawBufferPointer) throws(DecodeError) {
    self.init()
    var reader = WireReader(buffer)
    try merge(from: &reader)
  }

  package init(decoding span: RawSpan) throws(DecodeError) {
    self.init()
    try span.withUnsafeBytes { buffer throws(DecodeError) in
      var reader = WireReader(buffer)
      try merge(from: &reader)
    }
  }

  package init(decoding bytes: Bytes) throws(DecodeError) { try self.init(decoding: bytes.span.bytes) }

  package init(decoding bytes: ArraySlice<UInt8>) throws(DecodeError) {
    try self.init(decoding: bytes.span.bytes)
  }
}

/// An enum of a message. Keeps numbers without a name.
package protocol WireEnum: RawRepresentable, Hashable, Sendable where RawValue == Int32 {
  init(rawValue: Int32)
}
