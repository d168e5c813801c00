import CEtcdLMDB
import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdPlatform
import EtcdWire
import Glibc

/// The only declaration that this module exports.
package let lmdbEngine: any StoreEngine = LMDBEngine()

/// Keeps a store in one file of LMDB, with a lock file beside it.
struct LMDBEngine: StoreEngine {
  /// Stores of this size get a row index.
  var indexedBytes: Int64 = Limits.Store.indexedBytes

  func open(path: String, unsafeNoSync: Bool, log: Log, onCommitted: @escaping @Sendable () -> Void)
    throws(BackendError) -> any DurableStore
  {
    // Before LMDB sees the file: it follows a damaged page into a memory fault.
    let inventory: LMDBInventory? = try inventory(of: path, log)
    let environment = try LMDBFile.open(path, unsafeNoSync: unsafeNoSync, log: log)
    environment.indexedBytes = indexedBytes
    if let inventory { try logIndex(of: inventory, environment, log) }
    return try LMDBBackend(environment, inventory, unsafeNoSync: unsafeNoSync, onCommitted: onCommitted)
  }

  private func logIndex(of inventory: LMDBInventory, _ environment: LMDBEnvironment, _ log: Log)
    throws(BackendError)
  {
    let path: LogField = LogField("path", environment.indexPath)
    if inventory.hasSkippedValues {
      log(
        .info, "opened the store from its row index; values are verified when they are read or scrubbed", path)
    } else if inventory.index == nil, inventory.suspects == nil,
      try environment.sizes().inUseBytes >= indexedBytes
    {
      log(.warning, "the row index cannot be written, so the next start may have to read the whole store", path)
    }
  }

  private func inventory(of path: String, _ log: Log) throws(BackendError) -> LMDBInventory? {
    let found: LMDBInventory? = try reading(path) { (pages, meta) throws(BoltError) in
      if LMDBImage.isOfAnotherProgram(pages, meta) { return nil }
      return try LMDBInventory(pages, meta, indexPath: path + RowIndex.suffix, indexedBytes: indexedBytes)
    }
    if let found, !found.hasSkippedValues, let index: String = found.index?.path {
      log(.info, "verified the whole store, and wrote its row index", LogField("path", index))
    }
    return found
  }

  func create(at path: String, finalPath: String, unsafeNoSync: Bool) throws(BackendError) -> any NewStore {
    try LMDBNewStore(path: path, finalPath: finalPath, unsafeNoSync: unsafeNoSync)
  }

  func stage(image: String, path: String, unsafeNoSync: Bool) throws(BackendError) -> any StagedStore {
    try ImportedStore(image: image, path: path, unsafeNoSync: unsafeNoSync)
  }

  func hasStore(at path: String) throws(BackendError) -> Bool {
    try StoreFile.magic(of: path) == LMDBMeta.magic
  }

  func verify(path: String) throws(BackendError) {
    _ = try reading(path) { (pages, meta) throws(BoltError) in try LMDBAudit.check(pages, meta) }
  }

  func verifyForStart(path: String, log: Log) throws(BackendError) {
    guard try inventory(of: path, log)?.suspects != nil else { return }
    throw .damaged(path: path, rule: StoreChecksums.mismatch(in: [.key]))
  }

  func requireFullScan(path: String) { unlink(path + RowIndex.suffix) }

  func lastApplied(path: String) -> WALSnapshot { (try? reading(path, LMDBImage.lastApplied)) ?? WALSnapshot() }

  func requireFullScanAfterFault(path: String) { RowIndexGuard.install(storePath: path) }

  func salvage(path: String) throws(BackendError) -> Salvage { try LMDBSalvage.run(path: path) }

  /// Calls `body` with the newest commit of a store that nobody has open. Nil if there is no store that this release can read.
  private func reading<Result>(_ path: String, _ body: (LMDBPages, LMDBMeta) throws(BoltError) -> Result?)
    throws(BackendError) -> Result?
  {
    guard try hasStore(at: path) else { return nil }
    let lock: Int32 = try lockFile(at: path)
    defer { unlockFile(lock) }
    let file: BoltFile = try BoltFile(path: path)
    defer { withExtendedLifetime(file) {} }
    // `open` refuses the store of a later release. Where only the first meta page claims that, it is damaged.
    let isLater: Bool = (try? LMDBImage.checkVersion(file.bytes, path)) == nil
    if isLater, LMDBMeta.newestFirst(in: file.bytes).count != 1 { return nil }
    do throws(BoltError) {
      let meta: LMDBMeta = try LMDBAudit.newestMeta(in: file.bytes)
      return try body(LMDBPages(bytes: file.bytes, pageBytes: meta.pageBytes), meta)
    } catch { throw .damaged(path: path, rule: error.description) }
  }

  func defragment(path: String) throws(BackendError) {
    try verify(path: path)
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

  func removeRemains(of path: String) { LMDBFile.removeCompanions(of: path) }
}
