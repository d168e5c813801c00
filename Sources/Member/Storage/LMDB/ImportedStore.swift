import EtcdBackend
import EtcdBase
import EtcdPlatform

/// A file of LMDB that was made from a bbolt image, or received as a store stream. Installing it is a rename. It stays open at least as long
/// as this object exists.
final class ImportedStore: StagedStore {
  let environment: LMDBEnvironment
  let unsafeNoSync: Bool
  /// The file is the received one itself. The WAL may depend on it, so it is never removed here.
  private let isOriginal: Bool

  init(image: String, path: String, unsafeNoSync: Bool = false) throws(BackendError) {
    self.unsafeNoSync = unsafeNoSync
    isOriginal = try StoreFile.magic(of: image) == LMDBMeta.magic
    environment =
      isOriginal
      ? try LMDBEnvironment(path: image, storePath: path, unsafeNoSync: unsafeNoSync)
      : try LMDBFile.importImage(image, into: path, unsafeNoSync: unsafeNoSync, isChecked: true)
  }

  deinit { if !environment.isInstalled.isRaised, !isOriginal { LMDBFile.discard(environment) } }

  func open(onCommitted: @escaping @Sendable () -> Void) throws(BackendError) -> any DurableStore {
    try LMDBBackend(environment, unsafeNoSync: unsafeNoSync, onCommitted: onCommitted)
  }

  func install() throws(BackendError) {
    invariant(!environment.isInstalled.isRaised, "an imported store is installed twice")
    try LMDBFile.replace(with: environment)
  }
}
