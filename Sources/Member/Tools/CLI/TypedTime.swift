import EtcdBase
import Glibc

/// Reads times and ages as people type them.
package enum TypedTime {
  /// Nanoseconds since 1970 of a `Timestamp`. A time without a zone is in this machine's zone.
  package static func nanoseconds(_ text: String) -> Int64? {
    Timestamp(text, localOffset: localOffset)?.nanoseconds
  }

  /// An age such as `10m`, `1d`, `1d12h` or `2h ago`.
  package static func age(_ text: String) -> TimeSpan? {
    var rest: Substring = text.trimmingPrefix("-")
    if rest.hasSuffix(" ago") { rest = rest.dropLast(" ago".count) }
    guard let mark: String.Index = rest.firstIndex(of: "d") else { return try? GoDuration.parse(String(rest)) }
    let tail: Substring = rest[mark...].dropFirst()
    // A day is read as an hour, so that a fraction works too.
    guard let days: TimeSpan = try? GoDuration.parse(rest[..<mark] + "h"),
      rest[..<mark].allSatisfy({ !$0.isLetter }),
      let more: TimeSpan = tail.isEmpty ? .zero : try? GoDuration.parse(String(tail)), days >= .zero,
      more >= .zero,
      days.nanoseconds < (.max - more.nanoseconds) / 24
    else { return nil }
    return days * 24 + more
  }

  private static func localOffset(of time: CivilTime) -> Int {
    var parts: tm = tm()
    parts.tm_year = Int32(time.date.year - 1900)
    parts.tm_mon = Int32(time.date.month - 1)
    parts.tm_mday = Int32(time.date.day)
    parts.tm_hour = Int32(time.hour)
    parts.tm_min = Int32(time.minute)
    parts.tm_isdst = -1
    var inUTC: tm = parts
    return timegm(&inUTC) - mktime(&parts)
  }
}
