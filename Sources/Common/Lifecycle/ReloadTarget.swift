import EtcdBase
import EtcdPlatform
import Glibc

/// What `/proc` shows of the process that `etcd reload` was given, at one point in time.
struct ReloadTarget: Equatable {
  /// Differs if the process ID has been reused.
  let startTicks: UInt64
  /// The path of its `ReloadRecord`. Nil if it has none, or if this user may not inspect the process.
  let recordPath: String?
  /// It is named `etcd`, or runs the same file as this command.
  private let isEtcd: Bool
  private let caughtSignals: UInt64

  /// Nil if the process has exited.
  init?(_ id: pid_t, recordName: String = ReloadRecord.fileName) {
    let line = String(utf8: contentsOfSystemFile("/proc/\(id)/stat"))
    guard let nameEnd = line.lastIndex(of: ")") else { return nil }
    // These are fields 3 (state), 22 (starttime) and 34 (sigcatch) in proc(5).
    let fields = line[nameEnd...].split(separator: " ")
    guard fields.count > 32, fields[1] != "Z", let start = UInt64(fields[20]), let caught = UInt64(fields[32])
    else { return nil }
    startTicks = start
    caughtSignals = caught
    let name = String(line[..<nameEnd].drop { $0 != "(" }.dropFirst())
    recordPath = Self.findRecord(recordName, in: "/proc/\(id)/fd")
    isEtcd = name == "etcd" || Self.runsThisProgram(id)
  }

  /// Go etcd and a wrapper script may have the same name and catch SIGHUP, only to exit. They catch SIGALRM too, and etcd-swift does not.
  var mayBeServer: Bool { recordPath != nil || isEtcd && !catches(SIGALRM) }
  var handlesReload: Bool { mayBeServer && catches(SIGHUP) && catches(SIGUSR2) }

  private func catches(_ signal: Int32) -> Bool { caughtSignals >> UInt64(signal - 1) & 1 == 1 }

  private static func runsThisProgram(_ id: pid_t) -> Bool {
    var (own, other) = (stat(), stat())
    return stat("/proc/self/exe", &own) == 0 && stat("/proc/\(id)/exe", &other) == 0
      && (own.st_dev, own.st_ino) == (other.st_dev, other.st_ino)
  }

  private static func findRecord(_ name: String, in path: String) -> String? {
    guard let directory = opendir(path) else { return nil }
    defer { closedir(directory) }
    let wanted = "/memfd:\(name) (deleted)"
    var link = [CChar](repeating: 0, count: wanted.utf8.count + 1)
    while let entry = readdir(directory) {
      let file =
        path + "/" + withUnsafeBytes(of: &entry.pointee.d_name) { String(utf8: Bytes($0.prefix { $0 != 0 })) }
      let length = readlink(file, &link, link.count)
      if length == wanted.utf8.count, strncmp(link, wanted, length) == 0 { return file }
    }
    return nil
  }
}
