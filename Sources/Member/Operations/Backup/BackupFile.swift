import EtcdBase
import EtcdWAL

/// One file of a backup. Its name says everything that is needed to find a moment:
///
///     000000000000a4c1.r41203.20261201T030000123Z.db                                         a snapshot
///     000000000000a4c2-000000000000a5ff.r41520.20261201T030000020Z.20261201T030010031Z.log   the entries behind it
///
/// The numbers are those of log entries, in hex digits. `r` stands before the newest revision.
package struct BackupFile: Hashable, Sendable {
  /// The first entry in the file. Of a snapshot: the last one that is in it.
  package var first: UInt64
  package var last: UInt64
  /// Of the key space, as of the last entry.
  package var revision: Int64
  /// The member was current from this time to `through`, and everything applied meanwhile is in this file. Otherwise both are equal. Of a
  /// snapshot, both are the time at which it was taken.
  package var from: BackupTime
  package var through: BackupTime
  package var isSnapshot: Bool

  package static func snapshot(at index: UInt64, revision: Int64, taken: BackupTime) -> BackupFile {
    BackupFile(first: index, last: index, revision: revision, from: taken, through: taken, isSnapshot: true)
  }

  package static func entries(
    _ indices: ClosedRange<UInt64>, revision: Int64, from: BackupTime, through: BackupTime
  ) -> BackupFile {
    BackupFile(
      first: indices.lowerBound, last: indices.upperBound, revision: revision, from: from, through: through,
      isSnapshot: false)
  }

  /// The latest time of the entries in a file: its name has that rounded down.
  var endNanoseconds: Int64 { (through + .milliseconds(1)).nanoseconds }

  func covers(_ time: Int64) -> Bool { from.nanoseconds <= time && time <= through.nanoseconds }

  /// This file has all entries and moments of the other one, as a merged file has those of its parts.
  func contains(_ other: BackupFile) -> Bool {
    !isSnapshot && !other.isSnapshot && first <= other.first && other.last <= last && from <= other.from
      && other.through <= through
  }

  package var name: String {
    if isSnapshot { return "\(hex16(last)).r\(revision).\(through.name).db" }
    return "\(hex16(first))-\(hex16(last)).r\(revision).\(from.name).\(through.name).log"
  }
}

extension BackupFile {
  /// Nil if no backup has a file of this name.
  package init?(name: some StringProtocol) {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count >= 4, parts[1].first == "r", let revision = Int64(parts[1].dropFirst()), revision >= 0,
      let from = BackupTime(name: parts[2])
    else { return nil }
    let numbers = parts[0].split(separator: "-", omittingEmptySubsequences: false).map {
      number(hex16: $0.utf8)
    }
    if parts.count == 4, parts[3] == "db", numbers.count == 1, let index = numbers[0] {
      self = .snapshot(at: index, revision: revision, taken: from)
    } else if parts.count == 5, parts[4] == "log", numbers.count == 2, let first = numbers[0],
      let last = numbers[1],
      first <= last, let through = BackupTime(name: parts[3])
    {
      self = .entries(first...last, revision: revision, from: from, through: through)
    } else {
      return nil
    }
  }
}
