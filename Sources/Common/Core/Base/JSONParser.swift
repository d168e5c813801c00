/// Parses one JSON value after the other.
///
/// As strict as Go's encoding/json: no comments, no trailing commas, no bare words. Replaces invalid UTF-8 and single surrogates
/// by U+FFFD.
package struct JSONParser: ~Escapable {
  private let buffer: ByteSpan
  /// Bytes read so far.
  package private(set) var offset = 0
  private var depth = 0

  @_lifetime(copy buffer)
  package init(_ buffer: ByteSpan) { self.buffer = buffer }

  /// The next value; nil if only white space is left.
  package mutating func next() throws(JSONError) -> JSONValue? {
    skipSpace()
    if offset == buffer.count { return nil }
    return try value()
  }

  /// Throws if anything but white space is left.
  package mutating func expectEnd() throws(JSONError) {
    skipSpace()
    if offset < buffer.count { throw unexpected("after top-level value") }
  }

  // MARK: Bytes

  private var current: UInt8? { offset < buffer.count ? buffer[offset] : nil }

  /// Moves past the current byte if it is this one.
  @_lifetime(self: copy self)
  private mutating func skip(_ byte: UInt8) -> Bool {
    guard current == byte else { return false }
    offset += 1
    return true
  }

  private mutating func skipSpace() {
    while let byte = current, byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09 { offset += 1 }
  }

  private func failure(_ text: String) -> JSONError { JSONError(text: text, offset: offset) }

  /// The error for the byte at `offset`, or for the end of the bytes.
  private func unexpected(_ context: String) -> JSONError {
    guard let byte = current else { return failure(JSONError.truncatedText) }
    return failure("invalid character \(quoted(byte)) \(context)")
  }

  private func quoted(_ byte: UInt8) -> String {
    switch byte {
    case 0x27: #"'\''"#
    case 0x22: #"'"'"#
    case 0x5c: #"'\\'"#
    case 0x0a: #"'\n'"#
    case 0x0d: #"'\r'"#
    case 0x09: #"'\t'"#
    case 0..<0x20, 0x7f: "'\\x" + hex(CollectionOfOne(byte)) + "'"
    default: "'" + String(Character(Unicode.Scalar(byte))) + "'"
    }
  }

  // MARK: Values

  private mutating func value() throws(JSONError) -> JSONValue {
    switch current {
    case 0x7b: try nested { parser throws(JSONError) in try parser.object() }
    case 0x5b: try nested { parser throws(JSONError) in try parser.array() }
    case 0x22: .string(try string())
    case 0x74: try word("true", .bool(true))
    case 0x66: try word("false", .bool(false))
    case 0x6e: try word("null", .null)
    case 0x2d, 0x30, 0x31, 0x32, 0x33, 0x34, 0x35, 0x36, 0x37, 0x38, 0x39: .number(try number())
    default: throw unexpected("looking for beginning of value")
    }
  }

  @_lifetime(self: copy self)
  private mutating func nested(
    _ body: (inout JSONParser) throws(JSONError) -> JSONValue
  ) throws(JSONError) -> JSONValue {
    guard depth < Limits.Input.jsonNesting else { throw failure("exceeded max depth") }
    depth += 1
    offset += 1
    let value = try body(&self)
    depth -= 1
    return value
  }

  private mutating func object() throws(JSONError) -> JSONValue {
    var members: [JSONValue.Member] = []
    skipSpace()
    if skip(0x7d) { return .object([]) }
    repeat {
      skipSpace()
      guard current == 0x22 else { throw unexpected("looking for beginning of object key string") }
      let name = try string()
      skipSpace()
      guard skip(0x3a) else { throw unexpected("after object key") }
      skipSpace()
      members.append(JSONValue.Member(name, try value()))
      skipSpace()
    } while skip(0x2c)
    guard skip(0x7d) else { throw unexpected("after object key:value pair") }
    return .object(members)
  }

  private mutating func array() throws(JSONError) -> JSONValue {
    var values: [JSONValue] = []
    skipSpace()
    if skip(0x5d) { return .array([]) }
    repeat {
      skipSpace()
      values.append(try value())
      skipSpace()
    } while skip(0x2c)
    guard skip(0x5d) else { throw unexpected("after array element") }
    return .array(values)
  }

  @_lifetime(self: copy self)
  private mutating func word(_ text: StaticString, _ value: JSONValue) throws(JSONError) -> JSONValue {
    for index in 0..<text.utf8CodeUnitCount {
      let wanted: UInt8 = text.raw[index]
      guard skip(wanted) else { throw unexpected("in literal \(text) (expecting \(quoted(wanted)))") }
    }
    return value
  }

  private mutating func number() throws(JSONError) -> String {
    let start = offset
    if current == 0x2d { offset += 1 }
    if !skip(0x30) { try digits("in numeric literal") }
    if skip(0x2e) { try digits("after decimal point in numeric literal") }
    if skip(0x65) || skip(0x45) {
      if current == 0x2b || current == 0x2d { offset += 1 }
      try digits("in exponent of numeric literal")
    }
    return String(utf8: buffer.extracting(start..<offset))
  }

  /// Skips digits. Throws if there is none.
  @_lifetime(self: copy self)
  private mutating func digits(_ context: String) throws(JSONError) {
    guard let first = current, first >= 0x30, first <= 0x39 else { throw unexpected(context) }
    while let byte = current, byte >= 0x30, byte <= 0x39 { offset += 1 }
  }

  // MARK: Strings

  /// The position of the next quote, backslash or control character, or the end. Values are long: it skips eight bytes at a time.
  static func endOfPlainText(in bytes: ByteSpan, from start: Int) -> Int {
    var index: Int = start
    let ones: UInt64 = 0x0101_0101_0101_0101
    while index + 8 <= bytes.count {
      let word: UInt64 = bytes.littleEndian(UInt64.self, at: index)
      // A subtraction sets the high bit of each byte that is too small for it.
      let borrows: UInt64 =
        (word &- ones * 0x20) | ((word ^ ones * 0x22) &- ones) | ((word ^ ones * 0x5c) &- ones)
      if borrows & ~word & (ones * 0x80) != 0 { break }
      index += 8
    }
    while index < bytes.count, bytes[index] != 0x22, bytes[index] != 0x5c, bytes[index] >= 0x20 { index += 1 }
    return index
  }

  private mutating func string() throws(JSONError) -> String {
    offset += 1
    let start = offset
    offset = Self.endOfPlainText(in: buffer, from: start)
    if current == 0x22 {
      defer { offset += 1 }
      return String(utf8: buffer.extracting(start..<offset))
    }
    var out = Bytes(buffer.extracting(start..<offset))
    while true {
      guard let byte = current else { throw failure(JSONError.truncatedText) }
      switch byte {
      case 0x22:
        offset += 1
        return String(utf8: out)
      case 0x5c:
        offset += 1
        try escape(into: &out)
      case 0..<0x20: throw unexpected("in string literal")
      default:
        out.append(byte)
        offset += 1
      }
    }
  }

  @_lifetime(self: copy self)
  private mutating func escape(into out: inout Bytes) throws(JSONError) {
    let byte: UInt8
    switch current {
    case 0x22, 0x5c, 0x2f: byte = buffer[offset]
    case 0x62: byte = 0x08
    case 0x66: byte = 0x0c
    case 0x6e: byte = 0x0a
    case 0x72: byte = 0x0d
    case 0x74: byte = 0x09
    case 0x75:
      offset += 1
      out.append(contentsOf: String(Character(try unicodeEscape())).utf8)
      return
    default: throw unexpected("in string escape code")
    }
    out.append(byte)
    offset += 1
  }

  /// The scalar of a `\u` escape. Joins a surrogate pair.
  private mutating func unicodeEscape() throws(JSONError) -> Unicode.Scalar {
    let first = try fourDigits()
    if first & 0xfc00 == 0xd800, current == 0x5c, offset + 1 < buffer.count, buffer[offset + 1] == 0x75 {
      let here = offset
      offset += 2
      let second = try fourDigits()
      if second & 0xfc00 == 0xdc00,
        let pair = Unicode.Scalar(0x10000 + (first & 0x3ff) << 10 + (second & 0x3ff))
      {
        return pair
      }
      offset = here
    }
    return Unicode.Scalar(first) ?? "\u{fffd}"
  }

  private mutating func fourDigits() throws(JSONError) -> UInt32 {
    var value: UInt32 = 0
    for _ in 0..<4 {
      guard let digit = current.flatMap(hexValue) else {
        throw unexpected("in \\u hexadecimal character escape")
      }
      value = value << 4 | UInt32(digit)
      offset += 1
    }
    return value
  }
}
