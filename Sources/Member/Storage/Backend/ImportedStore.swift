import Base
import Platform

/// A store made from a bbolt image, not installed yet.
///
/// Making it takes about a second for a million rows, so another thread does it while the loop continues with the old
/// store. Installing it is a rename. If it is never installed, the file is removed. The file stays open at least as
/// long as this object exists.
package final class ImportedStore: Sendable {
  let environment: LMDBEnvironment
  let unsafeNoSync: Bool
  private let isInPlace = AtomicFlag()

  /// Checks the image and converts it to a durable store beside `path`. One at a time for each path.
  package init(image: String, path: String, unsafeNoSync: Bool = false) throws(BackendError) {
    self.unsafeNoSync = unsafeNoSync
    environment = try StoreFile.importImage(image, into: path, unsafeNoSync: unsafeNoSync, isChecked: true)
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

  deinit { if !isInPlace.isRaised { StoreFile.discard(environment) } }

  /// Replaces the store at the path. A backend that has it open must be closed before. Frozen views of it stay
  /// readable.
  package func install() throws(BackendError) {
    invariant(!isInPlace.isRaised, "an imported store is installed twice")
    try StoreFile.replace(with: environment)
    isInPlace.raise()
  }
}
