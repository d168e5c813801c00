import EtcdBase
import Glibc

/// A failed file operation: what was tried, the path, and the system's reason.
package struct DiskError: Error, Equatable, Sendable, CustomStringConvertible {
  package enum Operation: String, Sendable {
    case open, stat, list, rename, remove, mkdir, statfs, write, read, truncate, preallocate, lock, mmap
    case fdatasync, fsync
  }

  package var operation: Operation
  package var path: String
  /// The system's error number (`errno`).
  package var code: Int32

  package init(_ operation: Operation, _ path: String, code: Int32) {
    self.operation = operation
    self.path = path
    self.code = code
  }

  /// Another process holds the lock.
  package var isLocked: Bool { operation == .lock && (code == EWOULDBLOCK || code == EACCES) }
  /// A directory may be writable but not readable, and some network file systems cannot fsync directories.
  package var preventsSync: Bool { [EACCES, EINVAL, ENOTSUP].contains(code) }
  package var isMissing: Bool { code == ENOENT }
  package var isDeviceFault: Bool { code == EIO || code == EROFS }
  package var isNoSpace: Bool { code == ENOSPC || code == EDQUOT }

  /// The system's reason first, then what failed and what an operator can do.
  package var description: String {
    if isLocked {
      return "\(path) is locked by another process: is another etcd running on this data directory?"
    }
    let text = "\(systemText(code)): \(operation.rawValue) \(path)"
    return advice.map { "\(text) (\($0))" } ?? text
  }

  private var advice: String? {
    switch code {
    case ENOSPC: "free some space on this file system; nothing acknowledged was lost"
    case EDQUOT: "raise the disk quota of this user; nothing acknowledged was lost"
    case EROFS: "the file system is mounted read-only; look for disk errors in the kernel's log"
    case EACCES, EPERM: "the data directory must belong to the user that runs etcd"
    case EIO: "the device failed; move this member to another disk"
    case EMFILE, ENFILE: "raise the limit of open files (ulimit -n, LimitNOFILE)"
    default: nil
    }
  }
}
