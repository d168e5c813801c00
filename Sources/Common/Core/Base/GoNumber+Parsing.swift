/// Parses numbers and booleans. As Go: package strconv.
extension GoNumber {
  package struct Failure: Error, Equatable {
    /// Name of the Go function, such as `ParseInt`.
    let function: String
    let input: String
    package var isOutOfRange: Bool = false

    package var text: String {
      "strconv.\(function): parsing \(goQuoted(input)): \(isOutOfRange ? "value out of range" : "invalid syntax")"
    }
  }

  package static func bool(_ text: String) throws(Failure) -> Bool {
    switch text {
    case "1", "t", "T", "TRUE", "true", "True": return true
    case "0", "f", "F", "FALSE", "false", "False": return false
    default: throw Failure(function: "ParseBool", input: text)
    }
  }

  /// - Parameter base: 0 accepts `0x1F`, `0o17`, `017`, `0b11` and `1_000`, as Go source code does.
  package static func int64(_ text: String, base: Int = 0) throws(Failure) -> Int64 {
    let isNegative = text.hasPrefix("-")
    let digits = isNegative || text.hasPrefix("+") ? text.dropFirst() : text[...]
    let magnitude = try magnitude(digits, base, Failure(function: "ParseInt", input: text))
    guard magnitude <= UInt64(Int64.max) + (isNegative ? 1 : 0) else {
      throw Failure(function: "ParseInt", input: text, isOutOfRange: true)
    }
    return Int64(truncatingIfNeeded: isNegative ? 0 &- magnitude : magnitude)
  }

  package static func uint32(_ text: String) throws(Failure) -> UInt32 {
    guard let number = UInt32(exactly: try uint64(text)) else {
      throw Failure(function: "ParseUint", input: text, isOutOfRange: true)
    }
    return number
  }

  package static func uint64(_ text: String, base: Int = 0) throws(Failure) -> UInt64 {
    try magnitude(text[...], base, Failure(function: "ParseUint", input: text))
  }

  private static func magnitude(
    _ text: Substring, _ base: Int, _ syntaxError: Failure
  ) throws(Failure) -> UInt64 {
    var (digits, radix) = (text, base)
    if base == 0 {
      (digits, radix) = withoutPrefix(text)
      if text.hasPrefix("_") || text.hasSuffix("_") || text.contains("__") { throw syntaxError }
      digits.removeAll { $0 == "_" }
    }
    guard !digits.isEmpty, digits.utf8.allSatisfy({ Int(hexValue($0) ?? .max) < radix }) else {
      throw syntaxError
    }
    guard let value = UInt64(digits, radix: radix) else {
      throw Failure(function: syntaxError.function, input: syntaxError.input, isOutOfRange: true)
    }
    return value
  }

  private static func withoutPrefix(_ text: Substring) -> (digits: Substring, radix: Int) {
    guard text.hasPrefix("0"), text.utf8.count > 1 else { return (text, 10) }
    switch text.dropFirst().first {
    case "x", "X": return (text.dropFirst(2), 16)
    case "o", "O": return (text.dropFirst(2), 8)
    case "b", "B": return (text.dropFirst(2), 2)
    default: return (text.dropFirst(), 8)
    }
  }
}
