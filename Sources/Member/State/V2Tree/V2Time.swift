import EtcdBase

/// Times of the v2 store: nanoseconds since 1970, written as Go writes time.Time in JSON (RFC 3339, nanoseconds).
package enum V2Time {
  /// Go's zero time, which means "permanent".
  static let permanentText = "0001-01-01T00:00:00Z"
  private static let zero: Timestamp? = Timestamp(permanentText)

  package static func text(_ nanoseconds: Int64) -> String {
    let time = CivilTime(nanoseconds: nanoseconds)
    var out = Bytes()
    time.append(to: &out, decimals: 0)
    appendFraction(time.nanosecond, to: &out)
    out.append(UInt8(ascii: "Z"))
    return String(utf8: out)
  }

  /// The result of parsing. Times beyond 64 bits are clamped. The zero time is `.permanent`.
  enum Parsed: Equatable {
    case permanent
    case at(Int64)
  }

  static func parse(_ text: String) -> Parsed? {
    // Most nodes of a snapshot have this text.
    if text == permanentText { return .permanent }
    guard let time = Timestamp(text) else { return nil }
    return time == zero ? .permanent : .at(time.nanoseconds)
  }

  /// A decimal point and the digits without trailing zeros, as RFC3339Nano.
  private static func appendFraction(_ nanoseconds: Int, to out: inout Bytes) {
    if nanoseconds == 0 { return }
    out.append(UInt8(ascii: "."))
    out.append(digits: nanoseconds, width: 9)
    while out.last == 0x30 { out.removeLast() }
  }
}
