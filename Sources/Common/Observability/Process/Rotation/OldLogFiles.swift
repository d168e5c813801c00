import EtcdBase
import EtcdCompression
import EtcdEvent
import EtcdPlatform
import EtcdSettings
import Glibc

/// The full files of a rotated log: `etcd-2026-12-22T16-05-59.123.log` beside `etcd.log`, compressed with `.gz` behind it.
///
/// As lumberjack 2: lumberjack.go, backupName and millRunOnce.
struct OldLogFiles: Sendable {
  private let path: String
  private let directory: String
  /// What precedes and follows the time in a name.
  private let prefix: String
  private let suffix: String
  private let rotation: LogRotation

  init(of path: String, _ rotation: LogRotation) {
    self.path = path
    self.rotation = rotation
    let slash = path.lastIndex(of: "/").map { path.index(after: $0) } ?? path.startIndex
    directory = String(path[..<slash])
    let name = path[slash...]
    let dot = name.lastIndex(of: ".") ?? name.endIndex
    prefix = name[..<dot] + "-"
    suffix = String(name[dot...])
  }

  /// Gives the present file the name of an old one.
  func keep(at time: WallTime) { rename(path, directory + prefix + stamp(time) + suffix) }

  private func stamp(_ time: WallTime) -> String {
    let civil = CivilTime(
      nanoseconds: time.nanoseconds, offsetSeconds: rotation.usesLocalTime ? time.offsetSeconds : 0)
    return String(civil.text(decimals: 3).dropLast().map { $0 == ":" ? "-" : $0 })
  }

  var needsTidying: Bool { rotation.maxBackups > 0 || rotation.maxAge > .zero || rotation.compresses }

  /// Removes files that are too many or too old, and compresses the others.
  func tidy(at now: WallTime) {
    var oldest = ""
    if rotation.maxAge > .zero {
      let time = WallTime(
        nanoseconds: now.nanoseconds - rotation.maxAge.nanoseconds, offsetSeconds: now.offsetSeconds)
      oldest = stamp(time)
    }
    // Listed once: a file that is rotated meanwhile would not be among those to keep.
    let files: [(name: String, time: String, isCompressed: Bool)] = self.files
    // A file and its compressed copy count as one.
    let times = Set(files.map(\.time)).sorted(by: >)
    let kept = rotation.maxBackups > 0 ? times.prefix(rotation.maxBackups) : times[...]
    for file in files {
      if !kept.contains(file.time) || file.time < oldest {
        unlink(directory + file.name)
      } else if rotation.compresses, !file.isCompressed {
        Gzip.replace(directory + file.name)
      }
    }
  }

  private var files: [(name: String, time: String, isCompressed: Bool)] {
    fileNames(inDirectory: directory.isEmpty ? "." : directory).compactMap { name in
      time(in: name).map { (name, $0, name.hasSuffix(Gzip.suffix)) }
    }
  }

  /// The time in the name of an old file; nil for other files.
  func time(in name: String) -> String? {
    var rest = name[...]
    if rest.hasSuffix(Gzip.suffix) { rest = rest.dropLast(Gzip.suffix.count) }
    guard rest.hasPrefix(prefix), rest.hasSuffix(suffix) else { return nil }
    let time = String(rest.dropFirst(prefix.count).dropLast(suffix.count))
    let text = time.prefix(10) + time.dropFirst(10).map { $0 == "-" ? ":" : $0 } + "Z"
    guard let parsed = Timestamp(String(text)) else { return nil }
    return stamp(WallTime(nanoseconds: parsed.nanoseconds)) == time ? time : nil
  }
}
