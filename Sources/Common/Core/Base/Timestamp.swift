/// A date and time that was read from a text. This is the only parser of dates.
///
/// It reads RFC 3339, as in `2026-12-01T03:00:00.25+01:00`, and the variants that people type: a space for the `T`, no seconds, and the
/// zones `UTC`, `GMT`, `+01` and `+0100`, each after an optional space. Like Go, it refuses 31 February and leap seconds.
package struct Timestamp: Equatable, Sendable {
  /// Seconds since 1970.
  package let seconds: Int
  package let nanosecond: Int

  /// - Parameter localOffset: returns the offset from UTC, in seconds, for a time without a zone. By default, such a time is refused.
  package init?(_ text: String, localOffset: (CivilTime) -> Int? = { _ in nil }) {
    var rest: ArraySlice<UInt8> = text.uppercased().bytes[...]
    guard let clock: Int = rest.takeDateAndClock(), let fraction: Int = rest.takeFraction() else { return nil }
    _ = rest.skip(" ")
    guard let offset: Int = rest.isEmpty ? localOffset(CivilTime(unixSeconds: clock)) : rest.zoneOffset else {
      return nil
    }
    seconds = clock - offset
    nanosecond = fraction
  }

  /// Nanoseconds since 1970. Times beyond 64 bits are clamped.
  package var nanoseconds: Int64 {
    Int64(clamping: Int128(seconds) * 1_000_000_000 + Int128(nanosecond))
  }
}

extension ArraySlice<UInt8> {
  private var digits: ArraySlice<UInt8> { prefix { (0x30...0x39).contains($0) } }

  fileprivate mutating func skip(_ character: Unicode.Scalar) -> Bool {
    guard first == UInt8(ascii: character) else { return false }
    removeFirst()
    return true
  }

  private mutating func takeNumber(_ length: Int) -> Int? {
    guard digits.count >= length else { return nil }
    defer { removeFirst(length) }
    return prefix(length).reduce(0) { $0 * 10 + Int($1 - 0x30) }
  }

  /// In seconds since 1970, as if the time were in UTC.
  fileprivate mutating func takeDateAndClock() -> Int? {
    guard let year = takeNumber(4), skip("-"), let month = takeNumber(2), skip("-"), let day = takeNumber(2),
      skip("T") || skip(" "), let hour = takeNumber(2), skip(":"), let minute = takeNumber(2),
      let second = skip(":") ? takeNumber(2) : 0, hour < 24, minute < 60, second < 60
    else { return nil }
    let days: Int = CalendarDate.days(year: Int16(year), month: Int16(month), day: Int16(day))
    let date = CalendarDate(days: Int32(days))
    guard date.month == month, date.day == day else { return nil }
    return days * 86_400 + hour * 3_600 + minute * 60 + second
  }

  /// In nanoseconds. Zero if there is no decimal point.
  fileprivate mutating func takeFraction() -> Int? {
    guard skip(".") || skip(",") else { return 0 }
    let found: ArraySlice<UInt8> = digits
    guard !found.isEmpty else { return nil }
    removeFirst(found.count)
    return (found + Bytes(repeating: 0x30, count: 9)).prefix(9).reduce(0) { $0 * 10 + Int($1 - 0x30) }
  }

  /// In seconds, positive to the east.
  fileprivate var zoneOffset: Int? {
    if ["Z", "UTC", "GMT"].contains(where: { elementsEqual($0.utf8) }) { return 0 }
    var rest: ArraySlice<UInt8> = self
    let isEast: Bool = rest.skip("+")
    guard isEast || rest.skip("-"), let hours = rest.takeNumber(2),
      let minutes = rest.skip(":") || !rest.isEmpty ? rest.takeNumber(2) : 0, rest.isEmpty, hours < 24,
      minutes < 60
    else { return nil }
    return (isEast ? 1 : -1) * (hours * 3_600 + minutes * 60)
  }
}
