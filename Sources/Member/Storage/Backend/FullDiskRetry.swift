import EtcdBase
import EtcdPlatform
import Glibc

/// Repeats work on the store while the disk is full. Blocks its thread.
package struct FullDiskRetry {
  private var doubtfulFailures: Int = 0

  package init() {}

  /// Pauses before the next attempt, or throws the error if it is not one of a full disk.
  ///
  /// A partial write looks like a broken disk if space was freed right after it. Repeating it is safe: a transaction writes all its pages
  /// anew.
  package mutating func pause(after error: BackendError) throws(BackendError) {
    doubtfulFailures = error.isOutOfSpace ? 0 : doubtfulFailures + 1
    guard error.mayBeOutOfSpace, doubtfulFailures <= Limits.Store.repeatedWrites else { throw error }
    Self.pause()
  }

  package static func pause() { System.sleep(for: Limits.Store.fullDiskRetryInterval) }
}
