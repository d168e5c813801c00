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
    var text = Bytes(name.utf8)
    guard text.count == 19, text[8] == UInt8(ascii: "T"), text[18] == UInt8(ascii: "Z"),
      text[15..<18].allSatisfy({ (0x30...0x39).contains($0) })
    else { return nil }
    for (place, mark) in zip([4, 7, 13, 16, 19], "--::.".utf8) { text.insert(mark, at: place) }
    guard let time = Timestamp(String(utf8: text)) else { return nil }
    milliseconds = Int64(time.seconds * 1_000 + time.nanosecond / 1_000_000)
  }
}
