import EtcdBase

/// Parses text as Go's fmt does.
enum GoText {
  /// Parses a quoted string at the start of `text`: in double quotes with escapes, or in back quotes. Returns nil if
  /// there is none.
  static func readQuoted(_ text: inout Substring) -> Bytes? {
    guard let quote = text.first, quote == "\"" || quote == "`" else { return nil }
    var rest = text.dropFirst()
    var out = Bytes()
    while let character = rest.unicodeScalars.first {
      rest = Substring(rest.unicodeScalars.dropFirst())
      if Character(character) == quote {
        text = rest
        return out
      }
      if character == "\\", quote == "\"" {
        guard let bytes = readEscape(&rest) else { return nil }
        out += bytes
      } else {
        out += String(character).bytes
      }
    }
    return nil
  }

  private static let escapes: [Unicode.Scalar: UInt8] = [
    "a": 7, "b": 8, "t": 9, "n": 10, "v": 11, "f": 12, "r": 13, "\"": 0x22, "\\": 0x5C,
  ]

  private static func readEscape(_ rest: inout Substring) -> Bytes? {
    guard let letter = rest.unicodeScalars.first else { return nil }
    rest = Substring(rest.unicodeScalars.dropFirst())
    if let byte: UInt8 = escapes[letter] { return [byte] }
    switch letter {
    case "x": return digits(&rest, 2, 16).map { [UInt8($0)] }
    case "u", "U":
      return digits(&rest, letter == "u" ? 4 : 8, 16).flatMap { Unicode.Scalar($0) }.map { String($0).bytes }
    case "0"..."7":
      rest = Substring(String(letter) + rest)
      return digits(&rest, 3, 8).flatMap { UInt8(exactly: $0) }.map { [$0] }
    default: return nil
    }
  }

  private static func digits(_ rest: inout Substring, _ count: Int, _ radix: Int) -> UInt32? {
    let text = rest.prefix(count)
    guard text.count == count, let value = UInt32(text, radix: radix), text.first != "+", text.first != "-"
    else {
      return nil
    }
    rest = rest.dropFirst(count)
    return value
  }
}
