import EtcdBase
import EtcdWire

/// One way to keep a store on disk. Another store is another conformer, named in `defaultStoreEngine`.
///
/// Members exchange stores as store streams or bbolt images, so the format of an engine concerns only the member that uses it.
package protocol StoreEngine: Sendable {
  /// Opens the store at `path`, whose directory must exist. A missing store is created, with all ten buckets. A bbolt
  /// file of a Go member is converted. Refused while another process has it open.
  ///
  /// The whole store is verified first, and a damaged one is refused. There is one exception: if only values of rows are damaged, the
  /// store opens, refuses those rows, and reports that by `takeDamage`. The rows of a large store with a usable row index are not
  /// verified here, but when they are read or scrubbed.
  ///
  /// `onCommitted` may run on any thread, after each commit, defragmentation and background read. It should only wake
  /// the loop, which then calls `reapCommit`.
  func open(path: String, unsafeNoSync: Bool, log: Log, onCommitted: @escaping @Sendable () -> Void)
    throws(BackendError) -> any DurableStore
  /// Converts a bbolt image whose pairs are known to be readable to a durable store beside `path`. One at a time for
  /// each path. It takes about a second for a million rows, so the loop leaves it to another thread. The file of a
  /// `NewStore` needs no conversion, and is moved when it is installed.
  func stage(image: String, path: String, unsafeNoSync: Bool) throws(BackendError) -> any StagedStore
  /// Begins a copy of another member's store at `path`. The caller renames the complete file to `finalPath`.
  func create(at path: String, finalPath: String, unsafeNoSync: Bool) throws(BackendError) -> any NewStore

  // For stores that nobody has open.

  /// True if there is a store of this engine at `path`.
  func hasStore(at path: String) throws(BackendError) -> Bool
  /// Throws `damaged` if a store of this engine has damage that its structure or its checksums show. Reads all of it.
  func verify(path: String) throws(BackendError)
  /// Throws for all damage that `open` would find, also if it would open the store with it.
  func verifyForStart(path: String, log: Log) throws(BackendError)
  /// Makes the next `open` verify the whole store, whatever its size.
  func requireFullScan(path: String)
  /// Has the same effect if this process dies of a memory fault.
  func requireFullScanAfterFault(path: String)
  /// The last entry that this program has applied to the store. The log had that entry on disk before. Index 0 if unknown, as in a
  /// store that another member has written.
  func lastApplied(path: String) -> WALSnapshot
  /// Replaces a damaged store by a copy of what can be read, with new checksums, and keeps the damaged file. Only a person may ask for it.
  func salvage(path: String) throws(BackendError) -> Salvage
  /// Rewrites a store of this engine densely. A crash leaves the old store or the new one. A damaged store is refused.
  func defragment(path: String) throws(BackendError)
  /// Reads a copy of a store, which may be damaged. Nil if the file has another format.
  func image(of file: BoltFile, path: String) throws(SnapshotError) -> (any StoreImage)?
  /// Removes the files that the engine keeps beside a store that is gone.
  func removeRemains(of path: String)
}

/// A store made from a bbolt image, not installed yet. If it is never installed, it is removed.
package protocol StagedStore: AnyObject, Sendable {
  /// Opens it, installed or not. Nothing may be written before it is installed.
  func open(onCommitted: @escaping @Sendable () -> Void) throws(BackendError) -> any DurableStore
  /// Replaces the store at the path, which must be closed before. Frozen views of that one stay readable.
  func install() throws(BackendError)
}

extension StoreEngine {
  /// Without a structure on disk there is nothing to verify.
  package func verify(path: String) throws(BackendError) {}
  package func verifyForStart(path: String, log: Log) throws(BackendError) { try verify(path: path) }
  package func requireFullScan(path: String) {}
  package func requireFullScanAfterFault(path: String) {}
  package func create(at path: String, finalPath: String, unsafeNoSync: Bool) throws(BackendError)
    -> any NewStore
  { throw .foreign(path: path) }
  package func lastApplied(path: String) -> WALSnapshot { WALSnapshot() }
  package func salvage(path: String) throws(BackendError) -> Salvage { throw .foreign(path: path) }

  /// As `stage`, but waits on a full disk: once the log has a snapshot, its store must follow. `waits` hears of each
  /// failed attempt.
  package func stageWhenThereIsSpace(
    image: String, path: String, unsafeNoSync: Bool, waits: (BackendError) -> Void
  ) throws(BackendError) -> any StagedStore {
    var retry: FullDiskRetry = FullDiskRetry()
    while true {
      do throws(BackendError) { return try stage(image: image, path: path, unsafeNoSync: unsafeNoSync) } catch {
        try retry.pause(after: error)
        waits(error)
      }
    }
  }
}

/// What `StoreEngine.salvage` did.
package struct Salvage: Sendable {
  /// The damaged file, under its new name.
  package let original: String
  /// Rows that may have been damaged, and are not in the new store.
  package let droppedRows: [Revision]
  /// Tables that were copied although their checksum is wrong or unknown.
  package let unverifiedTables: [String]

  package init(original: String, droppedRows: [Revision], unverifiedTables: [String]) {
    (self.original, self.droppedRows, self.unverifiedTables) = (original, droppedRows, unverifiedTables)
  }
}
