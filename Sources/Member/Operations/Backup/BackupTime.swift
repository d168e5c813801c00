import EtcdBase

/// Milliseconds since 1970, as names of files show them: `20261201T030000123Z`. The texts sort by time.
package struct BackupTime: Hashable, Comparable, Sendable {
  package var milliseconds: Int64
  package init(milliseconds: Int64) { self.milliseconds = milliseconds }

  /// The millisecond that has begun.
  package init(roundingDown nanoseconds: Int64) {
    milliseconds = nanoseconds / 1_000_000 - (nanoseconds % 1_000_000 < 0 ? 1 : 0)
  }

  /// The next whole millisecond.
  package init(roundingUp nanoseconds: Int64) {
    milliseconds = nanoseconds / 1_000_000 + (nanoseconds % 1_000_000 > 0 ? 1 : 0)
  }

  package var nanoseconds: Int64 { TimeSpan.milliseconds(milliseconds).nanoseconds }
  package static func < (a: BackupTime, b: BackupTime) -> Bool { a.milliseconds < b.milliseconds }
  package static func + (a: BackupTime, b: TimeSpan) -> BackupTime {
    BackupTime(roundingDown: (TimeSpan(nanoseconds: a.nanoseconds) + b).nanoseconds)
  }
  package static func - (a: BackupTime, b: TimeSpan) -> BackupTime {
    BackupTime(roundingDown: (TimeSpan(nanoseconds: a.nanoseconds) - b).nanoseconds)
  }

  /// For names of files.
  package var name: String { text.filter { !"-:.".contains($0) } }

  /// For people, and for `--at`: `2026-12-01T03:00:00.123Z`.
  package var text: String { CivilTime(nanoseconds: nanoseconds).text(decimals: 3) }

  /// Nil if `name` is no such time.
  package init?(name: some StringProtocol) {
    let text = Bytes(name.utf8)
    guard text.count == 19, text[8] == UInt8(ascii: "T"), text[18] == UInt8(ascii: "Z") else { return nil }
    func number(_ range: Range<Int>) -> Int? {
      text[range].allSatisfy { (0x30...0x39).contains($0) } ? Int(String(utf8: text[range])) : nil
    }
    guard let year = number(0..<4), let month = number(4..<6), let day = number(6..<8),
      let hour = number(9..<11),
      let minute = number(11..<13), let second = number(13..<15), let thousandth = number(15..<18),
      (1...12).contains(month), (1...31).contains(day), hour < 24, minute < 60, second < 61
    else { return nil }
    let days = CivilTime.days(year: year, month: month, day: day)
    let seconds = Int64(days) * 86_400 + Int64(hour * 3_600 + minute * 60 + second)
    milliseconds = seconds * 1_000 + Int64(thousandth)
  }
}
