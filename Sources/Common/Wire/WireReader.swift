import EtcdBase

/// A cursor over the bytes of one message. Every read checks the bounds.
///
/// `bytes()` and `string()` return copies.
package struct WireReader: ~Escapable {
  private var rest: ByteSpan
  /// The number of further nesting levels allowed.
  private var depth: Int

  @_lifetime(copy bytes)
  package init(_ bytes: ByteSpan) { self.init(bytes, depth: Limits.Input.messageNesting) }

  @_lifetime(copy bytes)
  private init(_ bytes: ByteSpan, depth: Int) {
    rest = bytes
    self.depth = depth
  }

  /// Bytes not yet read.
  package var remaining: Int { rest.count }
  package var nextByte: UInt8? { rest.first }

  /// The next field's tag (number times eight plus wire type), or 0 at the end.
  @inline(__always)
  package mutating func tag() throws(DecodeError) -> UInt32 {
    guard let first = rest.first else { return 0 }
    if first >= 8 && first < 0x80 {
      rest.take(1)
      return UInt32(first)
    }
    return try longTag()
  }

  // The long forms are rare. Inlined, they would make up most of the code of all messages.
  @inline(never)
  private mutating func longTag() throws(DecodeError) -> UInt32 {
    let value = try varint()
    guard value >= 8, value <= UInt64(UInt32.max) else { throw .illegalTag }
    return UInt32(value)
  }

  @inline(__always)
  package mutating func varint() throws(DecodeError) -> UInt64 {
    if let first = rest.first, first < 0x80 {
      rest.take(1)
      return UInt64(first)
    }
    return try longVarint()
  }

  @inline(never)
  private mutating func longVarint() throws(DecodeError) -> UInt64 {
    // A local copy of the cursor: the loop would store the property at every byte.
    var next: ByteSpan = rest
    var value: UInt64 = 0
    var shift: UInt64 = 0
    while let byte = next.first {
      next.take(1)
      value |= UInt64(byte & 0x7f) &<< shift
      if byte < 0x80 {
        rest = next
        return value
      }
      shift &+= 7
      if shift >= 64 + 6 { throw .overlongVarint }
    }
    throw .truncated
  }

  @inline(__always)
  package mutating func int64() throws(DecodeError) -> Int64 { Int64(bitPattern: try varint()) }
  @inline(__always)
  package mutating func uint32() throws(DecodeError) -> UInt32 { UInt32(truncatingIfNeeded: try varint()) }
  @inline(__always)
  package mutating func int32() throws(DecodeError) -> Int32 { Int32(truncatingIfNeeded: try varint()) }
  @inline(__always)
  package mutating func bool() throws(DecodeError) -> Bool { try varint() != 0 }

  package mutating func enumeration<E: WireEnum>() throws(DecodeError) -> E { E(rawValue: try int32()) }

  /// Reads a length and returns the bytes after it, without a copy.
  @inline(__always) @_lifetime(copy self)
  package mutating func raw() throws(DecodeError) -> ByteSpan {
    let length = try varint()
    guard length <= UInt64(truncatingIfNeeded: rest.count) else { throw .truncated }
    return rest.take(Int(truncatingIfNeeded: length))
  }

  @inline(never)
  package mutating func bytes() throws(DecodeError) -> Bytes {
    // `Bytes(encoding:)` would cost twice as much: it looks up the array's metadata each time.
    Bytes(try raw())
  }

  /// Reads text. Replaces invalid UTF-8 by U+FFFD instead of throwing, so that logs of other programs stay readable.
  @inline(never)
  package mutating func string() throws(DecodeError) -> String {
    let content = try raw()
    return content.isEmpty ? "" : String(utf8: content)
  }

  /// Reads a nested message and merges it into `value`.
  @_lifetime(self: copy self)
  package mutating func message<M: WireMessage>(_ value: inout M) throws(DecodeError) {
    var inner = try inner()
    try value.merge(from: &inner)
  }

  /// Returns a reader for the nested message and moves past it.
  @_lifetime(copy self)
  mutating func inner() throws(DecodeError) -> WireReader {
    let content = try raw()
    guard depth > 0 else { throw .tooDeep }
    return WireReader(content, depth: depth - 1)
  }

  @_lifetime(self: copy self)
  package mutating func message<M: WireMessage>(_ value: inout M?) throws(DecodeError) {
    var message = value ?? M()
    value = nil  // so that merging edits the only copy
    try self.message(&message)
    value = message
  }

  @_lifetime(self: copy self)
  package mutating func message<M: WireMessage>(_ values: inout [M]) throws(DecodeError) {
    values.append(M())
    try message(&values[values.count - 1])
  }

  /// Reads a packed field and appends its numbers to `values`.
  @_lifetime(self: copy self)
  package mutating func packed<T>(
    _ values: inout [T], _ read: (inout WireReader) throws(DecodeError) -> T
  ) throws(DecodeError) {
    var inner: WireReader = WireReader(try raw())
    while inner.remaining > 0 { values.append(try read(&inner)) }
  }

  /// Skips the value of a field with this tag. Throws if the message knows the field: then its wire type is wrong.
  @inline(never)
  @_lifetime(self: copy self)
  package mutating func skip(_ tag: UInt32, isKnown: Bool = false) throws(DecodeError) {
    guard tag >= 8 else { throw .illegalTag }
    if isKnown { throw .wrongWireType(field: tag >> 3) }
    switch tag & 7 {
    case 0: _ = try varint()
    case 1: try advance(8)
    case 2: _ = try raw()
    case 3: try skipGroup(tag >> 3)
    case 4: throw .strayEndGroup
    case 5: try advance(4)
    default: throw .illegalWireType(UInt8(tag & 7))
    }
  }

  @_lifetime(self: copy self)
  private mutating func advance(_ count: Int) throws(DecodeError) {
    guard rest.count >= count else { throw .truncated }
    rest.take(count)
  }

  @_lifetime(self: copy self)
  private mutating func skipGroup(_ field: UInt32) throws(DecodeError) {
    guard depth > 0 else { throw .tooDeep }
    depth -= 1
    while true {
      let inner = try tag()
      if inner == 0 { throw .truncated }
      if inner & 7 == 4 {
        guard inner >> 3 == field else { throw .strayEndGroup }
        break
      }
      try skip(inner)
    }
    depth += 1
  }
}
