import Base
import CLMDB
import Glibc

/// Why a store could not be opened, imported or written.
package enum BackendError: Error, Equatable, CustomStringConvertible {
  /// Another process has the file open.
  case locked(path: String)
  /// The file is neither a store of ours nor a bbolt file.
  case foreign(path: String)
  /// The file has one of the two formats, but its content breaks a rule.
  case damaged(path: String, rule: String)
  case laterRelease(LaterRelease)
  /// A system call or a call of LMDB failed with `code` (errno, or one of LMDB's negative codes).
  case failed(call: String, path: String, code: Int32)
  /// The work was cancelled because the store closes.
  case stopped(path: String)

  package var description: String {
    switch self {
    case .locked(let path): "\(path) is in use by another process"
    case .foreign(let path): "\(path) is neither a store of this program nor a bbolt file of etcd"
    case .damaged(let path, let rule): "\(path) is damaged: \(rule)"
    case .laterRelease(let file): file.description
    case .stopped(let path): "\(path) was not completed: the store closes"
    case .failed(let call, let path, let code): "\(call) of \(path) failed: \(Self.text(of: code))"
    }
  }

  /// True if the disk (or the reserved map) was full.
  package var isOutOfSpace: Bool {
    guard case .failed(_, _, let code) = self else { return false }
    return code == ENOSPC || code == EDQUOT || code == MDB_MAP_FULL
  }

  /// True if the write may have met a full disk that has space again by now.
  package var mayBeOutOfSpace: Bool {
    if case .failed(_, _, EIO) = self { true } else { isOutOfSpace }
  }

  /// What an operator can do. Appended to the text, empty if unknown. Acknowledged writes are in the log.
  package var remedy: String {
    isOutOfSpace ? " (free some space on this file system and start again; nothing acknowledged was lost)" : ""
  }

  static func text(of code: Int32) -> String {
    switch code {
    case ENOSPC: "no space left on device"
    case EDQUOT: "disk quota exceeded"
    case MDB_MAP_FULL: "the address space reserved for the store is used up"
    default: String(cString: mdb_strerror(code))
    }
  }
}
