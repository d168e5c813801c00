import EtcdBase
import EtcdCLI
import EtcdEvent
import Glibc

/// Lets one process at a time write a followed file. The lock ends with its process, and no child inherits it.
final class FollowLock {
  private let file: FollowedFile
  private let path: String
  private var descriptor: Int32?
  /// Another process has the lock, so this one must not write.
  private(set) var isRefused: Bool = false

  /// Waits a moment for a predecessor that is exiting. Where no lock is possible, as on a full disk, the file is followed without one.
  init(_ file: FollowedFile, on loop: EventLoop) {
    self.file = file
    path = file.lockPath
    let deadline: Instant = loop.clock + Limits.Agent.lockTime
    while let code = take() {
      guard code == EAGAIN else {
        Output.errorLine("cannot lock \(path), so a second follow would not be noticed: \(systemText(code))")
        return
      }
      isRefused = loop.clock >= deadline
      if isRefused { return }
      loop.pause(Limits.Agent.retryPause) { false }
    }
  }

  deinit { release() }

  var refusal: Failure {
    Failure(.error, "another follow is writing \(file.path): stop it, or choose another file")
  }

  func release() {
    guard let descriptor = descriptor.take() else { return }
    if isAtPath(descriptor) { unlink(path) }
    close(descriptor)
  }

  /// Returns the error, which is `EAGAIN` if another attempt may succeed.
  private func take() -> Int32? {
    // A file that another user has planted must not keep this process out.
    var status = stat()
    if lstat(path, &status) == 0, !file.trusts(status), unlink(path) != 0, errno != ENOENT { return errno }
    var opened: Int32 = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    if opened >= 0 {
      // The file's owner may run the next `follow`.
      if let owner = try? file.existing() { _ = fchown(opened, owner.st_uid, owner.st_gid) }
    } else if errno == EEXIST {
      opened = open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
      if opened < 0, errno == ENOENT { return EAGAIN }
    }
    guard opened >= 0 else { return errno }
    defer { if descriptor == nil { close(opened) } }
    guard lockf(opened, F_TLOCK, 0) == 0 else { return errno == EACCES ? EAGAIN : errno }
    // The last holder may have removed the file since it was opened.
    guard isAtPath(opened) else { return EAGAIN }
    descriptor = opened
    return nil
  }

  private func isAtPath(_ descriptor: Int32) -> Bool {
    var opened = stat()
    var named = stat()
    return fstat(descriptor, &opened) == 0 && lstat(path, &named) == 0 && opened.st_ino == named.st_ino
  }
}
