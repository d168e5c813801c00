/// Date and time of day in the proleptic Gregorian calendar, for logs, HTTP and the v2 API.
package struct CivilTime: Hashable, Sendable {
  package let year: Int
  /// 1 to 12.
  package let month: Int
  /// 1 to 31.
  package let day: Int
  /// 0 is Sunday.
  package let weekday: Int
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

  package init(unixSeconds: Int, nanosecond: Int = 0) {
    let days = floored(unixSeconds, by: 86_400)
    let rest = unixSeconds - days * 86_400
    // Years that begin in March put the leap day at the end of a year. An era is 400 years (H. Hinnant's algorithm).
    let shifted = days + 719_468
    let era = floored(shifted, by: 146_097)
    let dayOfEra = shifted - era * 146_097
    let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
    let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
    let marchMonth = (5 * dayOfYear + 2) / 153
    month = marchMonth < 10 ? marchMonth + 3 : marchMonth - 9
    year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    day = dayOfYear - (153 * marchMonth + 2) / 5 + 1
    // The first of January 1970 was a Thursday.
    weekday = days + 4 - floored(days + 4, by: 7) * 7
    hour = rest / 3_600
    minute = rest / 60 % 60
    second = rest % 60
    self.nanosecond = nanosecond
  }

  /// The days from 1 January 1970 to this date. Days beyond the end of a month continue in the next one: 31 April is 1 May.
  package static func days(year: Int, month: Int, day: Int) -> Int {
    let year = month <= 2 ? year - 1 : year
    let era = floored(year, by: 400)
    let yearOfEra = year - era * 400
    let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
    return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear - 719_468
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
    out.append(digits: year, width: 4)
    out.append(0x2D)
    out.append(digits: month, width: 2)
    out.append(0x2D)
    out.append(digits: day, width: 2)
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

/// Integer division that rounds down.
private func floored(_ value: Int, by unit: Int) -> Int {
  value >= 0 ? value / unit : -((-(value + 1)) / unit) - 1
}
