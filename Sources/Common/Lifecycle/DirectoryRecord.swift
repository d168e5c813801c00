import EtcdBase
import EtcdPlatform
import Glibc

/// Tells the Debian package where a stopped member has its data, which a removal of the package converts for Go etcd.
///
/// The file has the line `INODE PATH` for the member directory, and then for the WAL directory. Its reader, `packaging/debian/prerm`, ignores
/// a record that does not match the directories, so a torn or lost write does no harm.
package enum DirectoryRecord {
  /// The package's unit names the file in this variable. Without it, nothing is written.
  private static let variable: String = "MEMBER_DIRECTORIES_FILE"

  package static func write(member: String, wal: String, _ log: Log) {
    guard let path = ProcessEnvironment[variable], !path.isEmpty else { return }
    let text = line(for: member) + line(for: wal)
    let file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0o600)
    defer { if file >= 0 { close(file) } }
    if file >= 0, Glibc.write(file, text, text.utf8.count) == text.utf8.count { return }
    log(.warning, "cannot record the data directory for the package in \(path): \(systemText(errno))")
  }

  private static func line(for directory: String) -> String {
    var status = stat()
    _ = stat(directory, &status)
    guard !directory.hasPrefix("/"), let base = getcwd(nil, 0) else { return "\(status.st_ino) \(directory)\n" }
    defer { free(base) }
    return "\(status.st_ino) \(String(cString: base))/\(directory)\n"
  }
}
