import EtcdBase
import EtcdPlatform

/// A file of LMDB made from a bbolt image. Installing it is a rename. It stays open at least as long as this object exists.
final class ImportedStore: StagedStore {
  let environment: LMDBEnvironment
  let unsafeNoSync: Bool
  private let isInPlace = AtomicFlag()

  init(image: String, path: String, unsafeNoSync: Bool = false) throws(BackendError) {
    self.unsafeNoSync = unsafeNoSync
    environment = try LMDBFile.importImage(image, into: path, unsafeNoSync: unsafeNoSync, isChecked: true)
  }

  deinit { if !isInPlace.isRaised { LMDBFile.discard(environment) } }

  func open(onCommitted: @escaping @Sendable () -> Void) throws(BackendError) -> any DurableStore {
    try LMDBBackend(environment, unsafeNoSync: unsafeNoSync, onCommitted: onCommitted)
  }

  func install() throws(BackendError) {
    invariant(!isInPlace.isRaised, "an imported store is installed twice")
    try LMDBFile.replace(with: environment)
    isInPlace.raise()
  }
}
