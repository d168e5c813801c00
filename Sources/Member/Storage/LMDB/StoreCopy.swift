import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdPlatform

/// A dense copy of a store that is in use, for a defragmentation.
///
/// Rows are only appended and deleted, so the copy can follow the store without a long-lived view and without keeping its commits in
/// memory. Each slice reads the newest commit, behind the last row copied. Rows that were deleted since they were copied are deleted from the
/// copy too. The commit thread adds the last rows and the small tables, and compares the checksums of both files.
final class StoreCopy: @unchecked Sendable {
  // `@unchecked` is right here: the defragmentation thread uses it until `catchUp` returns, and the commit thread afterwards. Only
  // `noteDeletions` runs beside them, and it uses a mailbox.
  let target: LMDBEnvironment
  private let source: LMDBEnvironment
  private let loader: StoreLoader
  private let deletions: Mailbox<[Batch.DeletedRow]> = Mailbox()
  private var lastKey: Bytes?
  private var readAhead: ReadAhead = ReadAhead()

  init(of source: LMDBEnvironment, unsafeNoSync: Bool) throws(BackendError) {
    self.source = source
    target = try LMDBFile.create(source.storePath + StoreFile.copySuffix, unsafeNoSync: unsafeNoSync)
    target.indexedBytes = source.indexedBytes
    loader = StoreLoader(target, for: .copy)
  }

  /// Call it after each commit to the source.
  func noteDeletions(of batch: Batch) { if !batch.deletions.isEmpty { deletions.post(batch.deletions) } }

  /// Copies until little is left. If writes keep outrunning the copy, `finish` has to delay them.
  func catchUp(unless stop: AtomicFlag) throws(BackendError) {
    for _ in 0..<Limits.Store.copyRounds {
      let end: Revision? = try LMDBReader(source).lastRevision
      var slices: Int = 0
      while try copySlice(), let end, let last = lastKey?.withSpan(RevisionKey.decode),
        last.revision < end
      {
        if stop.isRaised { throw .stopped(path: target.path) }
        slices += 1
      }
      if slices == 0 { break }
    }
  }

  /// Makes the copy equal to the source, and durable. Nothing may be committed to the source meanwhile.
  func finish() throws(BackendError) {
    while try copySlice() {}
    let view: LMDBView = try LMDBView(source, readAhead: readAhead)
    try loader.load(view, Bucket.allCases.filter { $0 != .key }, unless: AtomicFlag())
    try loader.finish()
  }

  /// True if there may be more rows. Deletions come first: their rows are gone from any view that is opened afterwards.
  private func copySlice() throws(BackendError) -> Bool {
    for rows in deletions.takeAll() { try loader.delete(rows) }
    let view: LMDBView = try LMDBView(source, readAhead: readAhead)
    defer { readAhead = view.readAhead }
    let slice: StoreLoader.Slice = try loader.loadSlice(.key) { view.scan(.key, after: lastKey, $0) }
    lastKey = slice.lastKey ?? lastKey
    return slice.isFull
  }
}
