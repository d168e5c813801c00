/// Date and time of day in the proleptic Gregorian calendar, for logs, HTTP and the v2 API.
package struct CivilTime: Hashable, Sendable {
  package let date: CalendarDate
  package let hour: Int
  package let minute: Int
  package let second: Int
  package let nanosecond: Int

  /// - Parameter offsetSeconds: the time zone's offset from UTC, positive to the east.
  package init(nanoseconds: Int64, offsetSeconds: Int = 0) {
    let seconds = floored(Int(nanoseconds), by: 1_000_000_000)
    // Not `nanoseconds - seconds * 1_000_000_000`: for the earliest times the product overflows.
    let rest = Int(nanoseconds % 1_000_000_000)
    self.init(unixSeconds: seconds + offsetSeconds, nanosecond: rest < 0 ? rest + 1_000_000_000 : rest)
  }

  /// A time outside the years 0 to 9999 is clamped, because no format has room for it.
  package init(unixSeconds: Int, nanosecond: Int = 0) {
    let seconds = min(max(unixSeconds, -62_167_219_200), 253_402_300_799)
    let days = floored(seconds, by: 86_400)
    let rest = seconds - days * 86_400
    date = CalendarDate(days: Int32(days))
    hour = rest / 3_600
    minute = rest / 60 % 60
    second = rest % 60
    self.nanosecond = nanosecond
  }

  /// Appends `2026-11-23T09:25:40.117`, without a zone.
  /// - Parameter decimals: the digits after the seconds, 0 to 9.
  package func append(to out: inout Bytes, separator: Unicode.Scalar = "T", decimals: Int) {
    appendDate(to: &out)
    out.append(UInt8(ascii: separator))
    appendClock(to: &out)
    guard decimals > 0 else { return }
    out.append(UInt8(ascii: "."))
    out.append(digits: nanosecond, width: 9)
    out.removeLast(9 - decimals)
  }

  /// `2026-11-23T09:25:40.117Z`, for a time in UTC.
  package func text(decimals: Int) -> String {
    var out = Bytes()
    append(to: &out, decimals: decimals)
    return String(utf8: out) + "Z"
  }

  /// Appends `2026-11-23`.
  package func appendDate(to out: inout Bytes) {
    out.append(digits: date.year, width: 4)
    out.append(0x2D)
    out.append(digits: date.month, width: 2)
    out.append(0x2D)
    out.append(digits: date.day, width: 2)
  }

  /// Appends `09:25:40`.
  package func appendClock(to out: inout Bytes) {
    out.append(digits: hour, width: 2)
    out.append(0x3A)
    out.append(digits: minute, width: 2)
    out.append(0x3A)
    out.append(digits: second, width: 2)
  }
}

extension Bytes {
  /// Appends a number, which must not be negative, with leading zeros to at least `width` digits.
  package mutating func append(digits value: Int, width: Int) {
    var divisor = 1
    for _ in 1..<width { divisor *= 10 }
    while divisor <= value / 10 { divisor *= 10 }
    while divisor > 0 {
      append(0x30 + UInt8(value / divisor % 10))
      divisor /= 10
    }
  }
}
