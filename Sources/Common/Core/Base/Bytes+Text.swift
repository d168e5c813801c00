extension String {
  /// The text's UTF-8 bytes.
  package var bytes: Bytes { Bytes(utf8) }

  /// Decodes UTF-8. Replaces invalid bytes by U+FFFD.
  package init(utf8 bytes: some Collection<UInt8>) { self = String(decoding: bytes, as: UTF8.self) }

  /// The text before and after the first `separator`, such as the two parts of `NAME:PASSWORD`. Nil without one.
  package func cut(at separator: Character) -> (before: String, after: String)? {
    firstIndex(of: separator).map { (String(self[..<$0]), String(self[index(after: $0)...])) }
  }

  /// Adds spaces at the end, up to `width` characters.
  package func padded(to width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }

  /// Adds `filler` at the start, up to `width` characters.
  package func leftPadded(to width: Int, with filler: Character = " ") -> String {
    String(repeating: filler, count: max(0, width - count)) + self
  }
}

extension String {
  /// True for an absolute path without empty parts or parts that begin with a dot. Go's `path.Clean` would change at most a slash
  /// at its end. Nearly all paths are clean, so callers avoid the full cleaning.
  package var isCleanPath: Bool {
    guard utf8.first == UInt8(ascii: "/") else { return false }
    var isAfterSlash = false
    for byte in utf8 {
      if isAfterSlash, byte == UInt8(ascii: "/") || byte == UInt8(ascii: ".") { return false }
      isAfterSlash = byte == UInt8(ascii: "/")
    }
    return true
  }

  /// The shortest equal path: without empty parts, `.`, `..` and a slash at the end. As Go's `path.Clean` of a path that begins with
  /// a slash.
  package var cleanPath: String {
    let slash = UInt8(ascii: "/")
    if isCleanPath, self == "/" || utf8.last != slash { return self }
    var parts: [Substring] = []
    for part in utf8.split(separator: slash).map({ Substring($0) }) where part != "." {
      if part == ".." { _ = parts.popLast() } else { parts.append(part) }
    }
    return "/" + parts.joined(separator: "/")
  }
}

/// Removes white space at both ends. As Go: strings.TrimSpace.
package func trimmed(_ text: some StringProtocol) -> String {
  var rest: Substring = Substring(text).drop(while: \.isWhitespace)
  while rest.last?.isWhitespace == true { rest.removeLast() }
  return String(rest)
}

extension UInt8 {
  /// True for an ASCII letter or digit.
  package var isAlphanumeric: Bool {
    (0x30...0x39).contains(self) || (0x41...0x5A).contains(self) || (0x61...0x7A).contains(self)
  }
}

private let hexDigits: Bytes = "0123456789abcdef".bytes

/// Lower-case hex, two digits per byte.
package func hex(_ bytes: some Sequence<UInt8>) -> String {
  var out = Bytes()
  for byte in bytes {
    out.append(hexDigits[Int(byte >> 4)])
    out.append(hexDigits[Int(byte & 15)])
  }
  return String(utf8: out)
}

/// The value of a hex digit in either case. Nil for any other character.
@inlinable
package func hexValue(_ character: UInt8) -> UInt8? {
  switch character {
  case 0x30...0x39: character - 0x30
  case 0x61...0x66: character - 0x61 + 10
  case 0x41...0x46: character - 0x41 + 10
  default: nil
  }
}

/// Parses hex digits and ignores spaces. Nil if a character is not a digit, or if their number is odd.
package func bytes(hex text: some StringProtocol) -> Bytes? {
  let characters: Bytes = text.utf8.filter { $0 != 0x20 }
  let digits: Bytes = characters.compactMap(hexValue)
  guard digits.count == characters.count, digits.count % 2 == 0 else { return nil }
  return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
}

/// Sixteen digits with leading zeros, as in the names of log and snapshot files.
package func hex16(_ value: UInt64) -> String { String(value, radix: 16).leftPadded(to: 16, with: "0") }
