import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdPlatform
import Glibc

/// Keeps the row index of an open store up to date. Used on the commit thread.
///
/// A background thread builds a new index when the store has grown large without one, and when most entries of the current one are obsolete.
final class RowIndexKeeper {
  private struct Rebuild {
    let thread: Thread
    let stop: AtomicFlag
    let result: Mailbox<TransferBox<RowIndexWriter>>
    /// The commits since the view that the thread reads.
    var blocks: [RowIndexWriter.Block] = []
    var blockBytes: Int = 0
  }

  private var index: RowIndexWriter?
  private var rebuild: Rebuild?
  /// The monotonic time before which no rebuild begins, after one that has failed.
  private var earliestRebuild: Int64 = 0
  private let onRebuilt: @Sendable () -> Void

  /// - Parameter onRebuilt: called on another thread when `finishRebuild` is due.
  init(_ index: RowIndexWriter?, onRebuilt: @escaping @Sendable () -> Void) {
    self.index = index
    self.onRebuilt = onRebuilt
  }

  /// Call it once for each batch, before the first attempt to commit it.
  func willCommit(_ batch: Batch, skipsSync: Bool) {
    guard index != nil || rebuild != nil, !batch.rows.isEmpty || !batch.deletions.isEmpty else { return }
    let block: RowIndexWriter.Block = RowIndexWriter.Block(batch)
    index?.append(block)
    if !batch.deletions.isEmpty, !skipsSync { index?.finish() }
    rebuild?.blocks.append(block)
    rebuild?.blockBytes += block.bytes.count
    if rebuild?.blockBytes ?? 0 > Limits.Store.indexBacklogBytes { cancelRebuild() }
  }

  func didCommit(to environment: LMDBEnvironment, _ sizes: StoreSizes) {
    if index?.isUnlinked == true { index = nil }
    guard rebuild == nil else { return }
    if sizes.inUseBytes < environment.indexedBytes {
      // The margin avoids a rebuild each time that a store of about this size grows again.
      if sizes.inUseBytes < environment.indexedBytes / 2 { remove(of: environment) }
      return
    }
    let isDue: Bool = index.map { $0.extent.entries > sizes.rows * Limits.Store.indexEntriesPerRow } ?? true
    guard isDue, System.now.nanoseconds >= earliestRebuild, let view: LMDBView = try? LMDBView(environment)
    else { return }
    let (stop, result): (AtomicFlag, Mailbox<TransferBox<RowIndexWriter>>) = (AtomicFlag(), Mailbox())
    let path: String = environment.storePath + RowIndex.suffix + LMDBFile.rebuildSuffix
    let thread: Thread = Thread(name: "etcd-index", givesWay: true) { [onRebuilt] in
      result.post(TransferBox(Self.build(from: view, at: path, unless: stop)))
      onRebuilt()
    }
    rebuild = Rebuild(thread: thread, stop: stop, result: result)
  }

  /// The writer may know the file under the name that it had before the store was installed.
  private func remove(of environment: LMDBEnvironment) {
    if index.take() != nil { unlink(environment.storePath + RowIndex.suffix) }
  }

  /// Call it between two commits.
  func finishRebuild(of environment: LMDBEnvironment) {
    guard let built: RowIndexWriter = rebuild?.result.takeAll().first?.value,
      let finished: Rebuild = rebuild.take()
    else { return }
    finished.thread.join()
    for block in finished.blocks { built.append(block) }
    guard built.finish(), rename(built.path, environment.storePath + RowIndex.suffix) == 0 else {
      return giveUp(built)
    }
    index = built
  }

  /// A rebuild holds a reader of the store, and disk space.
  func cancelRebuild() {
    guard let running: Rebuild = rebuild.take() else { return }
    running.stop.raise()
    running.thread.join()
    for built in running.result.takeAll() { giveUp(built.value) }
  }

  private func giveUp(_ built: RowIndexWriter) {
    built.discard()
    earliestRebuild = System.now.nanoseconds + Limits.Store.indexRetryInterval.nanoseconds
  }

  /// The result is not intact if the store is damaged, or `stop` was raised.
  private static func build(from view: LMDBView, at path: String, unless stop: AtomicFlag) -> RowIndexWriter {
    let index: RowIndexWriter = RowIndexWriter(creating: path)
    var found: StoreChecksums = StoreChecksums()
    var pace: ReadPace = ReadPace()
    view.scan(.key) { key, record in
      guard let (revision, isTombstone) = RevisionKey.decode(key) else { return false }
      let checksum: RowChecksum = RowChecksum(record, isTombstone: isTombstone)
      found.add(checksum, at: revision)
      index.add(revision, checksum, record)
      pace.didRead(bytes: record.count)
      return index.isIntact && !stop.isRaised
    }
    if view.checksums?.agreesInRows(with: found) == true { index.finish() } else { index.discard() }
    return index
  }
}
