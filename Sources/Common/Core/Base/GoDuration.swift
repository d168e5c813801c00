/// Durations in Go's text form: `1h30m`, `100ms`, `1.5s`. Used by flags, the auto-compaction retention and `etcdctl`.
///
/// As Go: time/format.go, ParseDuration and Duration.String.
package enum GoDuration {
  /// The reason why a text is not a valid duration; `text` is Go's error.
  package struct Failure: Error, Hashable, Sendable {
    package let text: String
  }

  /// Parses a duration. Throws Go's error if it is invalid or longer than 292 years.
  package static func parse(_ text: String) throws(Failure) -> TimeSpan {
    var rest = Substring(text).utf8
    let isNegative = rest.first == UInt8(ascii: "-")
    if isNegative || rest.first == UInt8(ascii: "+") { rest.removeFirst() }
    if rest.elementsEqual("0".utf8) { return .zero }
    guard !rest.isEmpty else { throw invalid(text) }
    var total: UInt64 = 0
    while !rest.isEmpty {
      let part = try nextPart(&rest, of: text)
      let (sum, overflow) = total.addingReportingOverflow(part)
      guard !overflow, sum <= 1 << 63 else { throw invalid(text) }
      total = sum
    }
    if isNegative { return TimeSpan(nanoseconds: Int64(truncatingIfNeeded: 0 &- total)) }
    guard total <= UInt64(Int64.max) else { throw invalid(text) }
    return TimeSpan(nanoseconds: Int64(total))
  }

  /// The text in Go's form: `0s`, `1.5µs`, `2h0m0s`.
  package static func text(_ span: TimeSpan) -> String {
    let value = span.nanoseconds.magnitude
    let sign = span.nanoseconds < 0 ? "-" : ""
    switch value {
    case 0: return "0s"
    case ..<1_000: return "\(sign)\(value)ns"
    case ..<1_000_000: return sign + decimal(value, unit: 1_000) + "µs"
    case ..<1_000_000_000: return sign + decimal(value, unit: 1_000_000) + "ms"
    default: break
    }
    let minutes = value / 60_000_000_000
    let seconds = decimal(value % 60_000_000_000, unit: 1_000_000_000) + "s"
    if minutes == 0 { return sign + seconds }
    if minutes < 60 { return "\(sign)\(minutes)m\(seconds)" }
    return "\(sign)\(minutes / 60)h\(minutes % 60)m\(seconds)"
  }

  private static func nextPart(
    _ rest: inout Substring.UTF8View, of text: String
  ) throws(Failure) -> UInt64 {
    let wholeDigits: String = takeDigits(&rest)
    var fractionDigits: String = ""
    if rest.first == UInt8(ascii: ".") {
      rest.removeFirst()
      fractionDigits = takeDigits(&rest)
    }
    if wholeDigits.isEmpty, fractionDigits.isEmpty { throw invalid(text) }
    guard let whole = UInt64("0" + wholeDigits), whole <= 1 << 63 else { throw invalid(text) }
    var fraction: Double = 0
    var scale: Double = 1
    // As in Go, digits below a nanosecond have no effect.
    for digit in fractionDigits.utf8.prefix(18) {
      fraction = fraction * 10 + Double(digit - 0x30)
      scale *= 10
    }
    let nanoseconds = try unit(&rest, of: text)
    let (product, overflow) = whole.multipliedReportingOverflow(by: nanoseconds)
    guard !overflow, product <= 1 << 63 else { throw invalid(text) }
    let parts = fraction > 0 ? UInt64(fraction * (Double(nanoseconds) / scale)) : 0
    guard product + parts <= 1 << 63 else { throw invalid(text) }
    return product + parts
  }

  private static func takeDigits(_ rest: inout Substring.UTF8View) -> String {
    let digits: Substring.UTF8View = rest.prefix(while: isDigit)
    rest = rest.dropFirst(digits.count)
    return String(utf8: digits)
  }

  private static func unit(_ rest: inout Substring.UTF8View, of text: String) throws(Failure) -> UInt64 {
    let name = rest.prefix { $0 != UInt8(ascii: ".") && !isDigit($0) }
    let word = String(Substring(name))
    rest = rest.dropFirst(name.count)
    switch word {
    case "": throw Failure(text: "time: missing unit in duration \(goQuoted(text))")
    case "ns": return 1
    case "us", "\u{B5}s", "\u{3BC}s": return 1_000
    case "ms": return 1_000_000
    case "s": return 1_000_000_000
    case "m": return 60_000_000_000
    case "h": return 3_600_000_000_000
    default: throw Failure(text: "time: unknown unit \(goQuoted(word)) in duration \(goQuoted(text))")
    }
  }

  private static func isDigit(_ byte: UInt8) -> Bool { byte >= 0x30 && byte <= 0x39 }

  private static func invalid(_ text: String) -> Failure {
    Failure(text: "time: invalid duration \(goQuoted(text))")
  }

  private static func decimal(_ value: UInt64, unit: UInt64) -> String {
    // Adding `unit` gives the remainder its leading zeros.
    var fraction: Substring = String(unit + value % unit).dropFirst()
    while fraction.last == "0" { fraction.removeLast() }
    return "\(value / unit)" + (fraction.isEmpty ? "" : ".\(fraction)")
  }
}
