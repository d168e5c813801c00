extension JSONValue {
  /// The number as an integer, in any notation whose value is whole: `10`, `10.0`, `1e1` or `100e-1`. Nil for other values, and if
  /// the number does not fit the type.
  ///
  /// It moves the decimal point in the text, because a `Double` would round IDs and revisions above 2^53.
  /// As protobuf-go: internal/encoding/json/decode_number.go.
  package func wholeNumber<T: FixedWidthInteger>(_ type: T.Type = T.self) -> T? {
    guard case .number(let text) = self else { return nil }
    if let plain = T(text) { return plain }
    let zero = UInt8(ascii: "0")
    let parts: [ArraySlice<UInt8>] = text.bytes.split { $0 == UInt8(ascii: "e") || $0 == UInt8(ascii: "E") }
    guard let mantissa: ArraySlice<UInt8> = parts.first else { return nil }
    var digits: ArraySlice<UInt8> = Bytes(mantissa.filter { $0 >= zero }).drop { $0 == zero }
    if digits.isEmpty { return 0 }
    guard let exponent: Int32 = parts.count > 1 ? Int32(String(utf8: parts[1])) : 0 else { return nil }
    var zeros: Int = Int(exponent) - mantissa.drop { $0 != UInt8(ascii: ".") }.dropFirst().count
    while digits.last == zero {
      digits.removeLast()
      zeros += 1
    }
    // A type has fewer decimal digits than bits. The bound keeps a huge exponent from allocating its zeros.
    guard zeros >= 0, digits.count + zeros <= T.bitWidth else { return nil }
    return T((text.hasPrefix("-") ? "-" : "") + String(utf8: digits) + String(repeating: "0", count: zeros))
  }
}
