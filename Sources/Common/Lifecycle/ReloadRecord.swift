import EtcdBase
import EtcdPlatform
import Glibc

/// The progress of a program's reloads, which it keeps in a memory file for `etcd reload`.
///
/// The request is a plain SIGHUP, and the command reads the file through `/proc/PID/fd`. The kernel thus checks all permissions, and the
/// server needs neither a control socket nor a writable directory. Reader and writer may be different releases, so the format must stay
/// compatible: a line of numbers, to which more may be added, followed by the report.
struct ReloadRecord {
  static let fileName: String = "etcd-reload"

  /// Distinguishes the programs that one process executes, because each counts its reloads from zero.
  let programID: Int64
  /// False during a start, an upgrade or a shutdown.
  var isReady: Bool = false
  var startedCount: Int64 = 0
  var finishedCount: Int64 = 0
  /// The result of the last finished reload.
  var hasFailed: Bool = false
  var report: String = ""

  /// Writes two copies, so that a reader detects a concurrent write without a lock that could block the server. If the write fails, the
  /// command times out.
  func write(to descriptor: Int32) {
    let text =
      "\(programID) \(isReady ? 1 : 0) \(startedCount) \(finishedCount) \(hasFailed ? 1 : 0)\n\(report)"
    let copy: Bytes = text.bytes.filter { $0 != 0 }.prefix(Limits.Reload.recordBytes - 1) + [0]
    _ = pwrite(descriptor, copy + copy, 2 * copy.count, 0)
  }

  /// Nil if the file is being written, or has been closed.
  static func read(from path: String) -> ReloadRecord? {
    let descriptor = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    let copies = BlockingIO.read(from: descriptor, limit: 2 * Limits.Reload.recordBytes).bytes.split(
      separator: 0)
    guard copies.count >= 2, copies[0] == copies[1] else { return nil }
    let text = String(utf8: copies[0])
    let header = text.prefix { $0 != "\n" }
    let numbers = header.split(separator: " ").compactMap { Int64($0) }
    guard numbers.count >= 5 else { return nil }
    return ReloadRecord(
      programID: numbers[0], isReady: numbers[1] == 1, startedCount: numbers[2], finishedCount: numbers[3],
      hasFailed: numbers[4] != 0, report: String(text.dropFirst(header.count + 1)))
  }
}
