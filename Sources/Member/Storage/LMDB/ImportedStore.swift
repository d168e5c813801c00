import Base
import Platform

/// A file of LMDB made from a bbolt image. Installing it is a rename. It stays open at least as long as this object exists.
package final class ImportedStore: StagedStore {
  let environment: LMDBEnvironment
  let unsafeNoSync: Bool
  private let isInPlace = AtomicFlag()

  package init(image: String, path: String, unsafeNoSync: Bool = false) throws(BackendError) {
    self.unsafeNoSync = unsafeNoSync
    environment = try LMDBFile.importImage(image, into: path, unsafeNoSync: unsafeNoSync, isChecked: true)
  }

  /// The same, but waits on a full disk: once the log has a snapshot, its store must follow. `waits` hears of each failed attempt.
  package static func whenThereIsSpace(
    image: String, path: String, unsafeNoSync: Bool, waits: (BackendError) -> Void
  ) throws(BackendError) -> ImportedStore {
    var retry: FullDiskRetry = FullDiskRetry()
    while true {
      do throws(BackendError) {
        return try ImportedStore(image: image, path: path, unsafeNoSync: unsafeNoSync)
      } catch {
        try retry.pause(after: error)
        waits(error)
      }
    }
  }

  deinit { if !isInPlace.isRaised { LMDBFile.discard(environment) } }

  package func open(onCommitted: @escaping @Sendable () -> Void) throws(BackendError) -> any DurableStore {
    try LMDBBackend(of: self, onCommitted: onCommitted)
  }

  package func install() throws(BackendError) {
    invariant(!isInPlace.isRaised, "an imported store is installed twice")
    try LMDBFile.replace(with: environment)
    isInPlace.raise()
  }
}
