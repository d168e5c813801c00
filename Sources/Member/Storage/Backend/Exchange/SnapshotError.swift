import EtcdBase
import EtcdDisk

/// Why a snapshot file could not be read, restored or written.
package enum SnapshotError: Error, Equatable, CustomStringConvertible {
  /// The file does not end in a digest (its size is not 32 more than a multiple of 512).
  case noDigest(path: String)
  case wrongDigest(path: String, expected: Bytes, found: Bytes)
  case damaged(path: String, BoltError)
  case laterRelease(LaterRelease)
  /// A running etcd has the file open and writes to it.
  case inUse(path: String)
  case failed(call: String, path: String, code: Int32)

  package var description: String {
    switch self {
    case .noDigest(let path): "\(path) has no SHA-256 at its end"
    case .wrongDigest(let path, let expected, let found):
      "\(path) was changed after it was saved: it should have SHA-256 \(hex(expected)) but has \(hex(found))"
    case .damaged(let path, let error): "\(path) is damaged: \(error)"
    case .laterRelease(let file): file.description
    case .inUse(let path):
      "\(path) is in use by a running etcd: take `etcdctl snapshot save`, or copy the file first"
    case .failed(let call, let path, let code): "\(call) of \(path) failed: \(BackendError.text(of: code))"
    }
  }
}
