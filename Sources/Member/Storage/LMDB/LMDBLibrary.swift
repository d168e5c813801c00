import CEtcdLMDB
import EtcdBackend
import EtcdBase
import Glibc

/// Refuses a system library whose private page layout may differ from the one that `LMDBPages` and `RowCursor` read. With such a library,
/// an intact store would look damaged, and a repair would replace it.
enum LMDBLibrary {
  /// Call it before the library opens a file. Versions from 0.9.90 on are previews of 1.0, which has a longer page header.
  static func requireKnownVersion(toOpen path: String) throws(BackendError) {
    var (major, minor, patch): (Int32, Int32, Int32) = (0, 0, 0)
    mdb_version(&major, &minor, &patch)
    guard major != 0 || minor != 9 || patch >= 90 else { return }
    throw refusal(
      path, "LMDB \(major).\(minor).\(patch) is not supported. Install a release of liblmdb 0.9 below 0.9.90")
  }

  /// Call it once the library has accepted or created the file, and before the first transaction. Build options change the layout too.
  static func requireKnownLayout(of descriptor: Int32, _ path: String) throws(BackendError) {
    var head: Bytes = Bytes(repeating: 0, count: 2 * LMDBMeta.largestPageBytes)
    guard pread(descriptor, &head, head.count, 0) >= 0 else {
      throw .failed(call: "read", path: path, code: errno)
    }
    guard head.withUnsafeBytes(LMDBMeta.newestFirst).isEmpty else { return }
    throw refusal(
      path,
      "its page size or layout is not supported. A store must be written by a standard 64-bit build of LMDB 0.9, "
        + "with pages of at most \(LMDBMeta.largestPageBytes) bytes")
  }

  private static func refusal(_ path: String, _ reason: String) -> BackendError {
    .engine(call: "open", path: path, reason: reason, isOutOfSpace: false)
  }
}
