import CEtcdShim
import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

/// The file of a store, whatever its format.
package enum StoreFile {
  package enum Kind: Equatable {
    case missing, ours, bolt, foreign
  }

  package static let copySuffix = ".defrag"

  package static func kind(of path: String, _ engine: any StoreEngine) throws(BackendError) -> Kind {
    if try engine.hasStore(at: path) { return .ours }
    guard let magic: UInt32 = try magic(of: path) else { return .missing }
    // bbolt accepts one damaged meta page. The other one is the second page.
    return magic == BoltPage.magic || BoltFile.hasMeta(path) ? .bolt : .foreign
  }

  /// The number behind a page header of sixteen bytes. Nil if there is no store.
  package static func magic(of path: String) throws(BackendError) -> UInt32? {
    var start = Bytes(repeating: 0, count: 20)
    let count: Int = try BackendError.translating { () throws(DiskError) in
      guard try localDisk.value.exists(path) else { return 0 }
      let file = try localDisk.value.open(path, .read)
      defer { file.close() }
      return try start.withUnsafeMutableBufferPointer { buffer throws(DiskError) in
        try file.read(into: UnsafeMutableRawBufferPointer(buffer), at: 0)
      }
    }
    // A crash during the very first start leaves an empty file.
    return count == 0 ? nil : start.withUnsafeBytes { $0.u32(16) }
  }

  package static func syncDirectory(of path: String) throws(BackendError) {
    do throws(DiskError) { try localDisk.value.syncDirectory(parentPath(of: path)) } catch {
      throw .failed(call: error.operation == .open ? "open" : "sync", path: error.path, code: error.code)
    }
  }
}

/// Takes an exclusive flock until `unlockFile`. Go's etcd takes the same lock.
package func lockFile(at path: String, creating: Bool = false) throws(BackendError) -> Int32 {
  let descriptor = cshim_open(path, creating ? O_RDWR | O_CREAT : O_RDONLY, 0o600)
  guard descriptor >= 0 else { throw .failed(call: "open", path: path, code: errno) }
  guard cshim_flock_exclusive(descriptor) == 0 else {
    let code = errno
    close(descriptor)
    if code == EWOULDBLOCK { throw .locked(path: path) }
    throw .failed(call: "flock", path: path, code: code)
  }
  return descriptor
}
