import EtcdBase
import Glibc

/// Reads times and ages as people type them.
package enum TypedTime {
  /// Nanoseconds since 1970 of a time such as `2026-12-01T03:00:00.25Z`, `2026-12-01 03:00 +0000` or `2026-12-01 03:00 UTC`.
  ///
  /// - Parameter allowsLocal: a time without a zone is in this machine's zone. Otherwise it is refused.
  package static func nanoseconds(_ text: String, allowsLocal: Bool) -> Int64? {
    var rest: ArraySlice<UInt8> = text.uppercased().bytes[...]
    guard let year: Int = rest.takeNumber(4), rest.skip("-"), let month: Int = rest.takeNumber(2),
      rest.skip("-"),
      let day: Int = rest.takeNumber(2), rest.skip("T") || rest.skip(" "), let hour: Int = rest.takeNumber(2),
      rest.skip(":"),
      let minute: Int = rest.takeNumber(2), let second: Int = rest.skip(":") ? rest.takeNumber(2) : 0,
      let fraction: Int = rest.skip(".") || rest.skip(",") ? rest.takeFraction() : 0,
      (1...12).contains(month), day >= 1, hour < 24, minute < 60, second <= 60
    else { return nil }
    let days: Int = CivilTime.days(year: year, month: month, day: day)
    guard days < CivilTime.days(year: year + month / 12, month: month % 12 + 1, day: 1) else { return nil }
    let civil: Int = days * 86_400 + hour * 3_600 + minute * 60 + second
    _ = rest.skip(" ")
    guard let offset: Int = rest.isEmpty ? (allowsLocal ? localOffset(of: civil) : nil) : zoneOffset(rest)
    else { return nil }
    let (scaled, isLarge): (Int64, Bool) = Int64(civil - offset).multipliedReportingOverflow(by: 1_000_000_000)
    return isLarge || scaled > .max - 1_000_000_000 ? (civil < 0 ? .min : .max) : scaled + Int64(fraction)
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

  /// `Z`, `UTC`, `+01`, `+0100` or `+01:00`, in seconds.
  private static func zoneOffset(_ text: ArraySlice<UInt8>) -> Int? {
    if ["Z", "UTC", "GMT"].contains(where: { text.elementsEqual($0.utf8) }) { return 0 }
    var rest: ArraySlice<UInt8> = text
    guard let sign: Int = rest.skip("+") ? 1 : rest.skip("-") ? -1 : nil, let hours: Int = rest.takeNumber(2),
      let minutes: Int = rest.skip(":") || !rest.isEmpty ? rest.takeNumber(2) : 0, rest.isEmpty, hours < 24,
      minutes < 60
    else { return nil }
    return sign * (hours * 3_600 + minutes * 60)
  }

  private static func localOffset(of civil: Int) -> Int {
    var (seconds, parts): (time_t, tm) = (civil, tm())
    gmtime_r(&seconds, &parts)
    parts.tm_isdst = -1
    return civil - mktime(&parts)
  }
}

extension ArraySlice<UInt8> {
  fileprivate mutating func skip(_ character: Unicode.Scalar) -> Bool {
    guard first == UInt8(ascii: character) else { return false }
    removeFirst()
    return true
  }

  private var digits: ArraySlice<UInt8> { prefix { (0x30...0x39).contains($0) } }

  fileprivate mutating func takeNumber(_ length: Int) -> Int? {
    guard digits.count >= length else { return nil }
    defer { removeFirst(length) }
    return prefix(length).reduce(0) { $0 * 10 + Int($1 - 0x30) }
  }

  /// In nanoseconds.
  fileprivate mutating func takeFraction() -> Int? {
    let found: ArraySlice<UInt8> = digits
    guard !found.isEmpty else { return nil }
    removeFirst(found.count)
    return (found + Bytes(repeating: 0x30, count: 9)).prefix(9).reduce(0) { $0 * 10 + Int($1 - 0x30) }
  }
}
