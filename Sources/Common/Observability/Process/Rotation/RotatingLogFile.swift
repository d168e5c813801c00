import EtcdBase
import EtcdPlatform
import EtcdSettings
import Synchronization

/// A log file that gets a new name when it is full, and begins anew. Any thread may write.
///
/// As etcd 3.5: embed/config_logging.go, setupLogRotation, which uses lumberjack. Names of old files are the same.
final class RotatingLogFile: Sendable {
  private let output: LogOutput
  private let old: OldLogFiles
  private let maxBytes: Int
  /// Bytes in the file. Held locked while a line is written, so that no line follows its file to the old name.
  private let size: Mutex<Int>
  /// Calls of `tidy` that the thread has not served yet. It runs while there are any.
  private let tidyRequests = Atomic(0)

  init(_ name: String, _ rotation: LogRotation) throws(LogSinkFailure) {
    output = try LogOutput.named(name)
    old = OldLogFiles(of: LogOutput.path(of: name), rotation)
    maxBytes = rotation.maxBytes
    size = Mutex(output.size)
    tidy()
  }

  func write(_ line: Bytes) {
    let isFull = size.withLock { size in
      let isFull = size > 0 && size + line.count > maxBytes
      if isFull {
        old.keep(at: WallTime.now())
        // If neither works, the present file grows on. A log must not stop the member.
        try? output.reopen()
        size = output.size
      }
      output.write(line)
      size += line.count
      return isFull
    }
    if isFull { tidy() }
  }

  func reopen() throws(LogSinkFailure) {
    try size.withLock { size throws(LogSinkFailure) in
      try output.reopen()
      size = output.size
    }
  }

  /// Compresses and removes old files on a thread of its own, if the settings ask for that.
  private func tidy() {
    guard old.needsTidying, tidyRequests.add(1, ordering: .acquiringAndReleasing).oldValue == 0 else { return }
    _ = Thread(name: "old-logs") { [self] in
      var served: Int
      repeat {
        served = tidyRequests.load(ordering: .acquiring)
        old.tidy(at: WallTime.now())
      } while tidyRequests.subtract(served, ordering: .acquiringAndReleasing).newValue > 0
    }
  }
}
