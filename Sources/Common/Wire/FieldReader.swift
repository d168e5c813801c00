import EtcdBase

/// The fields of a message in the order written, for reading a small message without copying it.
package struct FieldReader: ~Escapable {
  package enum Field: ~Escapable {
    case number(UInt64, UInt64)
    case bytes(UInt64, ByteSpan)
    case other
  }

  private var reader: ByteReader
  package private(set) var isBroken = false

  @_lifetime(copy bytes)
  package init(_ bytes: ByteSpan) { reader = ByteReader(bytes) }

  /// Nil at the end, or if the bytes are no message. Then `isBroken` is true.
  @_lifetime(copy self)
  package mutating func next() -> Field? {
    if reader.isAtEnd || isBroken { return nil }
    guard let tag = reader.varint(), tag >> 3 != 0, tag >> 3 <= 0x1fff_ffff else { return broken() }
    switch tag & 7 {
    case 0:
      guard let value = reader.varint() else { return broken() }
      return .number(tag >> 3, value)
    case 1: return skip(8)
    case 2:
      guard let count = reader.varint(), let data = reader.raw(Int(clamping: count)) else { return broken() }
      return .bytes(tag >> 3, data)
    case 5: return skip(4)
    default: return broken()
    }
  }

  @_lifetime(copy self)
  private mutating func skip(_ count: Int) -> Field? { reader.raw(count) == nil ? broken() : .other }

  @_lifetime(copy self)
  private mutating func broken() -> Field? {
    isBroken = true
    return nil
  }
}
