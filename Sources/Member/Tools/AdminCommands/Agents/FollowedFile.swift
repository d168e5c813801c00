import EtcdBase
import EtcdCLI
import EtcdDisk
import EtcdPlatform
import Glibc

/// A file that readers see with its old content or its new one, and never in between.
struct FollowedFile {
  let path: String

  /// Follows symbolic links, so that they stay links.
  private var target: String {
    var target: String = path
    for _ in 0..<Limits.Agent.symbolicLinks {
      var link = [CChar](repeating: 0, count: Int(PATH_MAX))
      let length: Int = readlink(target, &link, link.count)
      guard length > 0 else { break }
      let next = String(utf8: link[..<length].map { UInt8(truncatingIfNeeded: $0) })
      target = next.hasPrefix("/") ? next : parentPath(of: target) + "/" + next
    }
    return target
  }

  /// A hidden file beside it, whose name no pattern such as `*.conf` matches.
  private func companion(_ suffix: String) -> String {
    "\(parentPath(of: target))/.\(lastPart(of: target)).\(suffix)"
  }

  /// Exists from before a change until the command has succeeded, so that a crash in between does not lose the command.
  private var pendingMark: String { companion("pending") }
  var isCommandPending: Bool { access(pendingMark, F_OK) == 0 }
  func commandSucceeded() { unlink(pendingMark) }

  /// Nil if there is no file yet.
  func existing() throws(Failure) -> stat? {
    var status = stat()
    guard stat(path, &status) == 0 else {
      guard errno == ENOENT else { throw failure(errno) }
      guard access(parentPath(of: target), W_OK) == 0 else { throw failure(errno) }
      return nil
    }
    guard status.st_mode & S_IFMT == S_IFREG else { throw Failure(.error, "\(path) is not a regular file") }
    return status
  }

  /// Returns false if the file has this content already.
  func update(_ content: Bytes, needsCommand: Bool) throws(Failure) -> Bool {
    let old: stat? = try existing()
    if let old, old.st_size == content.count, (try? localDisk.value.contents(of: path)) == content {
      return false
    }
    let target = target
    let temporary = companion("\(getpid()).new")
    unlink(temporary)
    defer { unlink(temporary) }
    try write(content, to: temporary, like: old)
    if needsCommand, !isCommandPending { try write([], to: pendingMark, like: nil) }
    guard rename(temporary, target) == 0 else { throw failure(errno) }
    // The command must run now. If a power failure undoes the rename, the next start writes the file again.
    try? localDisk.value.syncDirectory(parentPath(of: target))
    return true
  }

  private func write(_ content: Bytes, to path: String, like old: stat?) throws(Failure) {
    // A replacement is private until it has the owner and the mode of the old file. A first file gets its mode from the umask.
    let descriptor: Int32 = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, old == nil ? 0o666 : 0o600)
    guard descriptor >= 0 else { throw failure(errno) }
    defer { close(descriptor) }
    if let code = BlockingIO.write(content, to: descriptor) { throw failure(code) }
    if let old, fchown(descriptor, old.st_uid, old.st_gid) != 0 || fchmod(descriptor, old.st_mode & 0o7777) != 0
    {
      throw Failure(.error, "cannot keep the owner and mode of \(self.path): \(systemText(errno))")
    }
    guard fsync(descriptor) == 0 else { throw failure(errno) }
  }

  private func failure(_ code: Int32) -> Failure {
    Failure(.error, "cannot write \(path): \(systemText(code))")
  }
}
