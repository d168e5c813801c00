import Glibc

/// A day of the proleptic Gregorian calendar, as the C library computes it.
///
/// If `TZ` names a zone with leap seconds, such as `right/UTC`, glibc applies them even in `gmtime_r` and `timegm`. Stored names and
/// replicated times must not depend on that, so this type converts only the noon of a day, which no leap second moves to another day.
package struct CalendarDate: Hashable, Sendable {
  package let year: Int
  /// 1 to 12.
  package let month: Int
  /// 1 to 31.
  package let day: Int
  /// 0 is Sunday.
  package let weekday: Int

  /// - Parameter days: since 1 January 1970.
  package init(days: Int32) {
    var noon: time_t = Int(days) * 86_400 + 43_200
    var parts: tm = tm()
    // It fails only if the year exceeds 32 bits.
    gmtime_r(&noon, &parts)
    year = Int(parts.tm_year) + 1900
    month = Int(parts.tm_mon) + 1
    day = Int(parts.tm_mday)
    weekday = Int(parts.tm_wday)
  }

  /// The days from 1 January 1970 to this date. Days beyond the end of a month continue in the next one: 31 April is 1 May.
  package static func days(year: Int16, month: Int16, day: Int16) -> Int {
    var parts: tm = tm()
    parts.tm_year = Int32(year) - 1900
    parts.tm_mon = Int32(month) - 1
    parts.tm_mday = Int32(day)
    parts.tm_hour = 12
    return floored(timegm(&parts), by: 86_400)
  }
}

/// Integer division that rounds down.
package func floored(_ value: Int, by unit: Int) -> Int { value / unit - (value % unit < 0 ? 1 : 0) }
