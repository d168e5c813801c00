import Base
import Glibc
import Platform

/// The engine of members, mirrors and tools. No other place names one.
package let defaultStoreEngine: any StoreEngine = LMDBEngine()

/// Keeps a store in one file of LMDB, with a lock file beside it.
struct LMDBEngine: StoreEngine {
  func open(path: String, unsafeNoSync: Bool, log: Log, onCommitted: @escaping @Sendable () -> Void)
    throws(BackendError) -> any DurableStore
  {
    let environment = try LMDBFile.open(path, unsafeNoSync: unsafeNoSync, log: log)
    return try LMDBBackend(environment, unsafeNoSync: unsafeNoSync, onCommitted: onCommitted)
  }

  func stage(image: String, path: String, unsafeNoSync: Bool) throws(BackendError) -> any StagedStore {
    try ImportedStore(image: image, path: path, unsafeNoSync: unsafeNoSync)
  }

  func hasStore(at path: String) throws(BackendError) -> Bool {
    try StoreFile.magic(of: path) == LMDBMeta.magic
  }

  func verify(path: String) throws(BackendError) {
    guard try hasStore(at: path) else { return }
    let lock: Int32 = try lockFile(at: path)
    defer { close(lock) }
    let file: BoltFile = try BoltFile(path: path)
    // `open` refuses the store of a later release. Where only the first meta page claims that, it is damaged.
    let isLater: Bool = (try? LMDBImage.checkVersion(file.bytes, path)) == nil
    if isLater, LMDBMeta.newestFirst(in: file.bytes).count != 1 { return }
    do throws(BoltError) { try LMDBAudit.check(file: file.bytes) } catch {
      throw .damaged(path: path, rule: error.description)
    }
    withExtendedLifetime(file) {}
  }

  func defragment(path: String) throws(BackendError) {
    let view: LMDBView = try LMDBView(LMDBEnvironment(path: path, unsafeNoSync: false))
    try LMDBFile.replace(with: LMDBFile.copy(view, path: path, unsafeNoSync: false, unless: AtomicFlag()))
    // The old store stays locked until it is replaced.
    withExtendedLifetime(view) {}
  }

  func image(of file: BoltFile, path: String) throws(SnapshotError) -> (any StoreImage)? {
    guard LMDBImage.isStore(file.bytes) else { return nil }
    do throws(LaterRelease) { try LMDBImage.checkVersion(file.bytes, path) } catch {
      throw .laterRelease(error)
    }
    do throws(BoltError) { return try LMDBImage(file) } catch { throw .damaged(path: path, error) }
  }

  func removeRemains(of path: String) { unlink(path + "-lock") }
}
