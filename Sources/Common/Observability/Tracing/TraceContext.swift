import EtcdBase
import EtcdHTTP

/// Identifies a span across processes, as W3C Trace Context defines it.
package struct TraceContext: Equatable, Sendable {
  var traceHigh: UInt64
  var traceLow: UInt64
  var spanID: UInt64
  var isSampled: Bool

  /// True for the metadata that a proxy must pass on for a trace to continue.
  package static func isField(_ name: ByteSpan) -> Bool {
    switch name.count {
    case 7: name.equals("baggage")
    case 10: name.equals("tracestate")
    case 11: name.equals("traceparent")
    default: false
    }
  }

  var traceparent: String {
    "00-\(hex16(traceHigh))\(hex16(traceLow))-\(hex16(spanID))-\(isSampled ? "01" : "00")"
  }
}

extension TraceContext {
  /// Nil without a valid `traceparent`. The standard requires that an invalid one is ignored.
  init?(_ headers: HeaderList) {
    guard let index = headers.index(of: "traceparent") ?? headers.index(of: "grpc-metadata-traceparent"),
      let parsed = headers.withValue(at: index, { TraceContext(traceparent: $0) })
    else { return nil }
    self = parsed
  }

  /// Parses `VERSION-TRACE-SPAN-FLAGS`. Versions after 0 may append further fields.
  private init?(traceparent text: ByteSpan) {
    let dash = UInt8(ascii: "-")
    guard text.count >= 55, text[2] == dash, text[35] == dash, text[52] == dash,
      let version = Self.number(text.extracting(0..<2)), version != 0xFF,
      text.count == 55 || version > 0 && text[55] == dash,
      let high = Self.number(text.extracting(3..<19)), let low = Self.number(text.extracting(19..<35)),
      high | low != 0,
      let span = Self.number(text.extracting(36..<52)), span != 0,
      let flags = Self.number(text.extracting(53..<55))
    else { return nil }
    self.init(traceHigh: high, traceLow: low, spanID: span, isSampled: flags & 1 == 1)
  }

  /// Only lowercase digits are valid.
  private static func number(_ digits: ByteSpan) -> UInt64? {
    var number: UInt64 = 0
    for index in digits.indices {
      let digit: UInt8 = digits[index]
      guard let value = hexValue(digit), value < 10 || digit >= UInt8(ascii: "a") else { return nil }
      number = number << 4 | UInt64(value)
    }
    return number
  }
}
