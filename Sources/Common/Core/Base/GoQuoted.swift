/// Quotes as Go's `%q`: printable characters stay, others are escaped, invalid UTF-8 becomes `\xNN`. As Go: strconv.Quote.
package func goQuoted(_ bytes: Bytes) -> String {
  var output = ByteWriter()
  output.append(goQuoted: bytes)
  return output.withSpan { String(utf8: $0) }
}

package func goQuoted(_ text: String) -> String { goQuoted(text.bytes) }

/// Quotes a list as Go's `%q` prints a slice of strings: `["a" "b"]`.
package func goQuoted(_ texts: [String]) -> String {
  "[" + texts.map { goQuoted($0) }.joined(separator: " ") + "]"
}

/// The escape that Go's `%q` writes for a character that is not printable; nil for all others.
func goEscape(of scalar: Unicode.Scalar) -> String? {
  if scalar.isPrintableInGo { return nil }
  var output = ByteWriter()
  output.append(escaping: scalar)
  return output.withSpan { String(utf8: $0) }
}

extension ByteWriter {
  /// Appends what `goQuoted` returns.
  package mutating func append(goQuoted bytes: Bytes) {
    append(UInt8(ascii: "\""))
    bytes.withSpan { all in
      var rest: ByteSpan = all
      while let plain: Int = rest.firstIndex(where: { !$0.isPlainInQuotes }) {
        append(rest.take(plain))
        rest.take(appendFirstCharacter(of: rest))
      }
      append(rest)
    }
    append(UInt8(ascii: "\""))
  }

  /// Appends `\xNN` for each byte.
  package mutating func append(hexEscaped bytes: ByteSpan) {
    append(count: 4 * bytes.count) { output in
      for index in bytes.indices { output.bigEndian(0x5C78_0000 | UInt32(bytes[index].hexDigits)) }
    }
  }

  /// Appends one character, or one byte of invalid UTF-8, as it appears in quotes. Returns its length in `text`.
  private mutating func appendFirstCharacter(of text: ByteSpan) -> Int {
    var parser = Unicode.UTF8.ForwardParser()
    var input = LeadingBytes(of: text)
    guard case .valid(let encoded) = parser.parseScalar(from: &input) else {
      append(hexEscaped: text.prefix(1))
      return 1
    }
    let scalar: Unicode.Scalar = Unicode.UTF8.decode(encoded)
    if scalar == "\"" || scalar == "\\" { append(UInt8(ascii: "\\")) }
    if scalar.isPrintableInGo { append(text.prefix(encoded.count)) } else { append(escaping: scalar) }
    return encoded.count
  }

  fileprivate mutating func append(escaping scalar: Unicode.Scalar) {
    append(UInt8(ascii: "\\"))
    if (7...13).contains(scalar.value) {
      let letters: StaticString = "abtnvfr"
      return append(letters.raw[Int(scalar.value) - 7])
    }
    let width: Int = scalar.isASCII ? 1 : scalar.value < 0x10000 ? 2 : 4
    append(UInt8(ascii: width == 1 ? "x" : width == 2 ? "u" : "U"))
    for place in (0..<width).reversed() {
      append(bigEndian: UInt8(truncatingIfNeeded: scalar.value >> (8 * place)).hexDigits)
    }
  }
}

/// Iterates over as many bytes of a span as one character can have. The UTF-8 parser needs an iterator, which a span lacks.
private struct LeadingBytes: IteratorProtocol {
  private let word: UInt32
  private var remaining: Int

  init(of text: ByteSpan) {
    word = text.prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
    remaining = min(4, text.count)
  }

  mutating func next() -> UInt8? {
    guard remaining > 0 else { return nil }
    remaining -= 1
    return UInt8(truncatingIfNeeded: word >> (8 * remaining))
  }
}

extension UInt8 {
  fileprivate var isPlainInQuotes: Bool {
    self >= 0x20 && self < 0x7F && self != UInt8(ascii: "\"") && self != UInt8(ascii: "\\")
  }

  /// Two lower-case characters, the first one in the high byte.
  fileprivate var hexDigits: UInt16 {
    let digits: StaticString = "0123456789abcdef"
    return UInt16(digits.raw[Int(self >> 4)]) << 8 | UInt16(digits.raw[Int(self & 15)])
  }
}

extension Unicode.Scalar {
  /// As Go: unicode.IsPrint.
  fileprivate var isPrintableInGo: Bool {
    if isASCII { return (0x20..<0x7F).contains(value) }
    switch properties.generalCategory {
    case .control, .format, .privateUse, .unassigned, .lineSeparator, .paragraphSeparator, .spaceSeparator:
      return false
    default: return true
    }
  }
}
