import EtcdDisk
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
  /// A system call failed with the error number `code`.
  case failed(call: String, path: String, code: Int32)
  /// A call of the store's engine failed for a reason of its own.
  case engine(call: String, path: String, reason: String, isOutOfSpace: Bool)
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
    case .engine(let call, let path, let reason, _): "\(call) of \(path) failed: \(reason)"
    }
  }

  /// True if the disk (or the space that the engine reserved) was full.
  package var isOutOfSpace: Bool {
    switch self {
    case .failed(_, _, let code): code == ENOSPC || code == EDQUOT
    case .engine(_, _, _, let isOutOfSpace): isOutOfSpace
    default: false
    }
  }

  /// True if the write may have met a full disk that has space again by now.
  package var mayBeOutOfSpace: Bool {
    if case .failed(_, _, EIO) = self { true } else { isOutOfSpace }
  }

  /// What an operator can do. Appended to the text, empty if unknown. Acknowledged writes are in the log.
  package var remedy: String {
    isOutOfSpace ? " (free some space on this file system and start again; nothing acknowledged was lost)" : ""
  }

  /// Runs file operations, and reports their failure as one of the store.
  package static func translating<Value>(_ body: () throws(DiskError) -> Value) throws(BackendError) -> Value {
    do throws(DiskError) { return try body() } catch {
      throw .failed(call: error.operation.rawValue, path: error.path, code: error.code)
    }
  }

  package static func text(of code: Int32) -> String {
    switch code {
    case ENOSPC: "no space left on device"
    case EDQUOT: "disk quota exceeded"
    default: String(cString: strerror(code))
    }
  }
}
