import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

/// Keeps the keys of a store that a mirror has given up, which may be their last copy, as a snapshot file beside its stores.
///
/// There is one such file, and a store with fewer keys does not replace it. It is written anew from the keys, so it contains nothing else
/// that the store has ever held.
///
/// Fault model: the process may crash and the disk may be full at any step.
///
/// 1. An empty file beside the store marks it. The owner never opens or deletes a marked store. A rename would not do: an open store may
///    reopen its path while the disk is full.
/// 2. Once the store is closed, a thread writes the snapshot under another name, and renames it. It retries after a failure.
/// 3. The store is deleted, and then its mark. The next process continues with step 2 for every mark that it finds.
package final class SetAsideSnapshot {
  private let files: Files
  /// The last job. Each one waits for the one before, and ends its retries.
  private var job: (thread: Thread, isSuperseded: AtomicFlag)?
  /// The paths of the stores that were marked, in that order. Jobs skip those that are gone.
  package private(set) var markedStores: [String]

  package init(in directory: String, reading keys: any CurrentKeys.Type, log: Log) throws(DiskError) {
    files = Files(directory: directory, keys: TransferBox(keys), log: log)
    markedStores = try localDisk.value.names(in: directory).filter { $0.hasSuffix(Files.markSuffix) }
      .map { directory + "/" + $0.dropLast(Files.markSuffix.count) }
    if let path { log(.info, "the mirror has an earlier copy set aside in \(path). \(Files.advice)") }
    if !markedStores.isEmpty { convertMarked(after: nil) }
  }

  /// Nil if there is no snapshot.
  package var path: String? { (try? localDisk.value.exists(files.snapshot)) == true ? files.snapshot : nil }

  /// Takes over the store at `path`, which the thread `closing` is closing.
  package func keep(_ path: String, closedBy closing: Thread) {
    // If this fails, the job tries again.
    try? files.mark(path)
    markedStores = markedStores.filter { (try? localDisk.value.exists($0)) != false } + [path]
    convertMarked(after: closing)
  }

  /// Deletes the snapshot, and the stores that have not become one yet.
  package func remove() {
    let stores: [String] = exchange(&markedStores, with: [])
    run(after: nil) { [files] in
      for store in stores { try files.remove(store: store) }
      for path in [files.partial, files.snapshot] { try files.removeIfPresent(path) }
    }
  }

  /// Ends the retries. It does not wait for a snapshot that is being written.
  package func close() { job?.isSuperseded.raise() }

  private func convertMarked(after closing: Thread?) {
    run(after: closing) { [files, markedStores] in
      // A store that does not fit must not hold up a smaller one.
      for result in markedStores.map({ store in Result { try files.convert(store) } }) { try result.get() }
    }
  }

  private func run(after closing: Thread?, _ attempt: @escaping @Sendable () throws -> Void) {
    close()
    let isSuperseded: AtomicFlag = AtomicFlag()
    let thread: Thread = Thread(name: "mirror-set-aside", givesWay: true) { [files, previous = job?.thread] in
      closing?.join()
      previous?.join()
      var retries: Backoff = Backoff(
        from: Limits.Store.fullDiskRetryInterval, upTo: Limits.Store.setAsideRetryInterval)
      while case .failure(let error) = Result(catching: attempt) {
        // The first attempt can find the store still locked, because the event loop has not released it yet.
        if retries.attempts > 0 {
          files.log(
            .warning,
            "the mirror cannot update \(files.snapshot), and keeps the old files until a retry succeeds: \(error)"
          )
        }
        retries.failed(at: System.now)
        while retries.isPausing(at: System.now), !isSuperseded.isRaised { FullDiskRetry.pause() }
        if isSuperseded.isRaised { return }
      }
    }
    job = (thread, isSuperseded)
  }
}

/// The steps on the disk. All but `mark` block for long.
private struct Files: Sendable {
  static let markSuffix: String = ".set-aside"
  static let advice: String =
    "It is a snapshot of the mirrored keys, without users. If the cluster has lost them, restore it with "
    + "`etcdctl cluster restore` or `etcdutl snapshot restore`. Otherwise, delete it"

  let directory: String
  let keys: TransferBox<any CurrentKeys.Type>
  let log: Log
  var snapshot: String { directory + "/set-aside.db" }
  var partial: String { snapshot + ".part" }
  private var disk: any Disk { localDisk.value }

  func mark(_ store: String) throws(DiskError) { try disk.open(store + Self.markSuffix, .create).close() }

  /// Replaces the snapshot unless the store has fewer keys, and deletes the store.
  func convert(_ store: String) throws {
    if try disk.exists(store) {
      try mark(store)
      try disk.syncDirectory(directory)
      do {
        try defaultStoreEngine.verify(path: store)
        try write(from: store)
      } catch BackendError.damaged(_, let rule) {
        log(.error, "the mirror cannot set aside its copy \(store), which is damaged: \(rule)")
      }
    }
    try remove(store: store)
  }

  private func write(from path: String) throws {
    let store: any DurableStore = try defaultStoreEngine.open(path: path, unsafeNoSync: false, log: .silent) {}
    defer { store.close() }
    store.isolatesDamage = true
    let source: any CurrentKeys = keys.value.init(of: store)
    guard source.keyCount > 0 else { return }
    let copy: String = "its copy of \(Self.text(keys: source.keyCount)) at revision \(source.revision)"
    let kept: Int = try keptKeyCount()
    guard source.keyCount >= kept else {
      return log(.warning, "the mirror has dropped \(copy), because \(snapshot) has \(Self.text(keys: kept))")
    }
    try removeIfPresent(partial)
    let writer: SnapshotWriter = SnapshotWriter(source)
    _ = try writer.count()
    // An attempt that filled the disk would stall the new copy.
    guard try disk.freeBytes(at: directory) > writer.imageBytes else {
      throw SnapshotError.failed(call: "write", path: partial, code: ENOSPC)
    }
    defer { try? disk.remove(partial) }
    try writer.write(to: partial, withDigest: true)
    try disk.rename(partial, to: snapshot)
    try disk.syncDirectory(directory)
    log(.warning, "the mirror has set aside \(copy) in \(snapshot). \(Self.advice)")
  }

  private static func text(keys count: Int) -> String { "\(count) key\(count == 1 ? "" : "s")" }

  /// 0 if the snapshot is missing or damaged.
  private func keptKeyCount() throws -> Int {
    guard try disk.exists(snapshot) else { return 0 }
    let file: SnapshotFile
    do throws(SnapshotError) {
      file = try SnapshotFile(path: snapshot)
      try file.checkDigest()
    } catch {
      switch error {
      case .damaged, .noDigest, .wrongDigest: return 0
      case .failed, .inUse, .laterRelease: throw error
      }
    }
    guard let rows: Int = file.image.bucketNames.firstIndex(of: Bucket.key.name.bytes) else { return 0 }
    var count: Int = 0
    try file.image.scanSizes(rows, after: nil) { _, _ in
      count += 1
      return true
    }
    return count
  }

  func remove(store: String) throws(DiskError) {
    defaultStoreEngine.removeRemains(of: store)
    try removeIfPresent(store)
    try removeIfPresent(store + Self.markSuffix)
  }

  /// Durable when it returns.
  func removeIfPresent(_ path: String) throws(DiskError) {
    try RecordFile(disk, in: directory, lastPart(of: path)).remove()
  }
}
