/// The disk reads that one task of the event loop is waiting for.
///
/// A task passes its wait to `Backend.isRowInMemory` for each row that it needs, and tries again when the wait is over. The rows may still
/// be missing then: a row is found through several pages, each of which takes one round, and the kernel may evict any page at any time.
/// The loop runs a turn whenever a read ends, so a task that is polled in every turn needs no callback.
package final class DiskWait {
  private var pendingReads: Int = 0
  /// The bytes requested since the wait was last over.
  package private(set) var requestedBytes: Int = 0
  private var completion: (() -> Void)?

  package init() {}

  package var isPending: Bool { pendingReads > 0 }

  /// Calls `body` on the loop when no read is pending any more, and replaces an earlier callback. Call it only while `isPending`.
  package func whenOver(_ body: @escaping () -> Void) { completion = body }

  // For backends.

  package func readBegan(bytes: Int) {
    pendingReads += 1
    requestedBytes += bytes
  }

  package func readsEnded(_ count: Int) {
    pendingReads -= count
    guard pendingReads == 0 else { return }
    requestedBytes = 0
    completion.take()?()
  }
}

/// What a backend has noticed about its reads. It is an object, so that every request can check it without a call.
package final class StoreReads {
  /// See `Backend.damagedReads`.
  package var damagedReads: Int = 0
  /// Part of the store is not in the page cache. The event loop must then ask `Backend.isRowInMemory` before it reads a row.
  /// Any read can set this, so a task that reads many rows checks it for each one.
  package var isCold: Bool = false
  /// The reads that background threads have performed for the loop.
  package var diskReads: UInt64 = 0
  /// Shared by all watchers that are catching up.
  package let historyWait: DiskWait = DiskWait()

  package init() {}
}
