import EtcdBase
import Glibc

/// Checks for `--check-config` if a start would fail. Leaves no files behind.
package enum StartChecks {
  /// The reason why no file can be made in `path`, or nil. Missing directories are no fault: a start creates them.
  package static func obstacle(toWritingIn path: String) -> String? {
    var place = path.hasPrefix("/") ? path : "./" + path
    var info = stat()
    // A member may be running in a directory that exists, so nothing is written there. A dangling link counts as existing.
    if lstat(place, &info) == 0 { return access(place + "/.", W_OK | X_OK) == 0 ? nil : refusal(path, place) }
    while stat(place, &info) != 0 {
      guard errno == ENOENT, let slash = place.lastIndex(of: "/") else { return refusal(path, place) }
      place = slash == place.startIndex ? "/" : String(place[..<slash])
    }
    // Permissions are not enough: the file system may be read-only, or not allow new files.
    let probe = "\(place)/.check-config-\(getpid())"
    guard mkdir(probe, 0o700) == 0 else { return refusal(path, place) }
    rmdir(probe)
    return nil
  }

  private static func refusal(_ path: String, _ place: String) -> String {
    "cannot write to directory \(path): \(place): \(systemText(errno))"
  }

  /// The reason why a log output cannot be opened, or nil. A start creates the file, but no directory.
  package static func obstacle(toLoggingTo output: String) -> String? {
    if ["default", "stderr", "stdout", "systemd/journal"].contains(output) { return nil }
    let path = output.hasPrefix("file://") ? String(output.dropFirst(7)) : output
    func refusal(_ reason: String) -> String { "couldn't open sink \(goQuoted(output)): \(reason)" }
    var info = stat()
    if stat(path, &info) == 0 {
      if info.st_mode & S_IFMT == S_IFDIR { return refusal("it is a directory") }
      return access(path, W_OK) == 0 ? nil : refusal(systemText(errno))
    }
    let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
    guard stat(directory, &info) == 0 else { return refusal(systemText(errno)) }
    return obstacle(toWritingIn: directory).map(refusal)
  }

  /// True if a process holds a lock on one of these files or directories. Reads the kernel's list of locks: trying to lock could
  /// make a member fail that starts at this moment.
  package static func isLocked(anyOf paths: [String]) -> Bool {
    let names = paths.compactMap { path -> String? in
      var info = stat()
      return stat(path, &info) == 0 ? ":\(info.st_ino) " : nil
    }
    return String(utf8: contentsOfSystemFile("/proc/locks")).split(separator: "\n").contains { line in
      line.contains("FLOCK") && names.contains { line.contains($0) }
    }
  }
}
