import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdPlatform
import Glibc
import Synchronization

/// The durable backend: an LMDB file below a batch in memory, and a commit thread between them.
///
/// The file is `DATA/member/snap/db`. If a Go member left a bbolt file there, it is converted on opening.
final class LMDBBackend: DurableStore {
  private let committer: CommitThread
  private let unsafeNoSync: Bool
  /// How the store was opened. Its row index is read once, by `scanRowHeads`.
  private var opening: (index: RowIndex?, hasSkippedValues: Bool)

  /// The turn's read transaction for the small buckets, which keeps the file open. It is reset between turns. A new one is created when the
  /// file was replaced. Nil when the backend is closed.
  private var openReader: LMDBReader?
  private var reader: LMDBReader {
    guard let openReader else { broken("the store is used after it was closed") }
    return openReader
  }
  private let verified: VerifiedRows
  private var running = Batch()
  /// Sealed, and passed to the commit thread. It is read until the loop has received the report.
  private var committing: Batch?
  var holdsCommits: Bool = false
  private(set) var shortage: BackendError?
  /// An empty batch whose memory the next one uses.
  private var spare: Batch?
  private var lastRevision: Revision
  private var sizes: StoreSizes
  /// The consistent index of the last sealed batch. The current one may be higher.
  private var sealedIndex: UInt64

  private(set) var lastCommitSeconds: Double?
  private(set) var commits: UInt64 = 0
  private(set) var isDefragmenting = false
  private var defragmentResult: Result<Void, BackendError>?

  /// - Parameter inventory: from an audit before the environment was opened, if there was one.
  init(
    _ environment: LMDBEnvironment, _ inventory: LMDBInventory? = nil, unsafeNoSync: Bool,
    onCommitted: @escaping @Sendable () -> Void
  )
    throws(BackendError)
  {
    self.unsafeNoSync = unsafeNoSync
    let isCurrent: Bool = inventory?.checksums.transaction == UInt64(environment.lastTransaction)
    let inventory: LMDBInventory =
      if let inventory, isCurrent { inventory } else { try LMDBInventory.take(environment) }
    environment.baseline.withLock { $0 = inventory.checksums }
    if inventory.suspects != nil { environment.note(damage: StoreChecksums.mismatch(in: [.key])) }
    verified = VerifiedRows(inventory, environment, try environment.rowTree(), wake: onCommitted)
    let writer: RowIndexWriter? = inventory.index.map { RowIndexWriter(continuing: $0.path, $0.extent) }
    opening = (inventory.index.flatMap { RowIndex(path: $0.path) }, inventory.hasSkippedValues)
    let reader = try LMDBReader(environment)
    openReader = reader
    lastRevision = reader.lastRevision ?? Revision(main: -1)
    sizes = try environment.sizes()
    let stored = reader.get(.meta, MetaKey.consistentIndex.bytes)
    index = stored?.withSpan(MetaKey.decode) ?? 0
    sealedIndex = index
    reader.rest()
    committer = CommitThread(environment, index: writer, onReport: onCommitted)
  }

  deinit {
    if openReader != nil { committer.stop() }
    verified.close()
  }

  func close() {
    commit(waitsForSpace: false)
    committer.stop()
    verified.close()
    openReader = nil
  }

  // MARK: Writes

  func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) {
    if revision <= lastRevision { damaged("row \(revision) appended after \(lastRevision)") }
    lastRevision = revision
    verified.append(record, at: revision, isTombstone: isTombstone, to: running)
  }

  func deleteRow(_ revision: Revision, isTombstone: Bool) {
    let removed: RowChecksum? = verified.remove(at: revision, from: &running.checksums)
    running.deleteRow(revision, isTombstone: removed?.isTombstone ?? isTombstone)
  }

  func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) {
    invariant(bucket != .key && !key.isEmpty, "a pair of \(bucket.name) without a key, or a row put as a pair")
    running.change(bucket, key, .put(value))
  }

  func delete(_ bucket: Bucket, _ key: Bytes) { running.change(bucket, key, .delete) }

  private var index: UInt64
  var consistentIndex: UInt64 {
    get { index }
    set {
      invariant(newValue >= index, "consistent index \(newValue) below \(index)")
      index = newValue
    }
  }

  func renumber(consistentIndex newIndex: UInt64) {
    index = newIndex
    commitAndWait()
  }

  // MARK: Reads

  func row(
    at revision: Revision, _ body: (_ record: UnsafeRawBufferPointer, _ isTombstone: Bool) -> Void
  ) -> Bool {
    // Unretained references: retaining them for each row costs a list a tenth of its time.
    if Unmanaged.passUnretained(running)._withUnsafeGuaranteedRef({ $0.hides(revision) }) { return false }
    if let row = Unmanaged.passUnretained(running)._withUnsafeGuaranteedRef({ $0.row(at: revision) }) {
      body(row.record, row.isTombstone)
      return true
    }
    if let committing {
      if committing.hides(revision) { return false }
      if let row = committing.row(at: revision) {
        body(row.record, row.isTombstone)
        return true
      }
    }
    let stored = Unmanaged.passUnretained(verified)._withUnsafeGuaranteedRef { $0.row(at: revision) }
    guard let row = stored else { return false }
    body(row.record, row.isTombstone)
    return true
  }

  func unverifiedLength(at revision: Revision) -> Int? {
    revision > lastRevisionInFile ? nil : verified.length(at: revision)
  }

  /// The rows above it are read from the batches. Those of a commit that has ended but was not reported yet are in the file too.
  private var lastRevisionInFile: Revision {
    guard let first: Revision = committing?.rows.first?.revision ?? running.rows.first?.revision else {
      return lastRevision
    }
    return Revision(main: first.main, sub: first.sub - 1)
  }

  func scanRows(from: Revision, through: Revision, _ visit: RowVisitor) { _ = scan(from, through, nil, visit) }

  func scanRows(from: Revision, through: Revision, orFetchFor wait: DiskWait, _ visit: RowVisitor) -> Revision?
  {
    scan(from, through, wait, visit)
  }

  private func scan(_ from: Revision, _ through: Revision, _ wait: DiskWait?, _ visit: RowVisitor) -> Revision?
  {
    let running = self.running
    let committing = self.committing
    switch verified.scan(from: from, through: min(through, lastRevisionInFile), wait, visit) {
    case .complete: break
    case .stopped: return nil
    case .waiting(let revision): return revision
    }
    var goesOn = true
    for batch in [committing, running] {
      guard goesOn, let batch else { continue }
      var place = batch.index(of: from)
      while goesOn, place < batch.rows.count, batch.rows[place].revision <= through {
        let row = batch.rows[place]
        place += 1
        if running.hides(row.revision) || batch.hides(row.revision) { continue }
        goesOn = visit(row.revision, row.isTombstone, row.record)
      }
    }
    return nil
  }

  func scanRowHeads(from: Revision, _ visit: RowVisitor) {
    guard let index: RowIndex = opening.index.take(), commits == 0, !isCommitting, running.rows.isEmpty else {
      return scanRows(from: from, through: Revision(main: .max, sub: .max), visit)
    }
    var (count, isStopped): (Int, Bool) = (0, false)
    index.forEachBlock { content, _ in
      RowIndex.read(content, deleted: { _ in }) { revision, checksum, head in
        guard verified.table.checksum(at: revision) != nil else { return true }
        count += 1
        isStopped = revision >= from && !visit(revision, checksum.isTombstone, head)
        return !isStopped
      }
    }
    guard !isStopped, count != verified.table.count else { return }
    reader.environment.note(damage: "its row index has changed while it was read")
    broken(
      "the row index of \(reader.environment.storePath) has changed while it was read. The next start does not use it"
    )
  }

  func isRowInMemory(_ revision: Revision, orFetchFor wait: DiskWait) -> Bool {
    revision > lastRevisionInFile || verified.isInMemory(revision, wait)
  }

  var reads: StoreReads? { verified.state }
  func reapReads() { verified.reapReads() }
  func reviewMemory() { verified.review(through: lastRevisionInFile) }
  func endDiskWaits() { verified.endWaits() }

  func get(_ bucket: Bucket, _ key: Bytes) -> Bytes? {
    if bucket == .meta, key == MetaKey.consistentIndex.bytes {
      return index == 0 ? nil : MetaKey.encode(index)
    }
    for batch in [running, committing] {
      switch batch?.change(bucket, key) {
      case .put(let value): return value
      case .delete: return nil
      case nil: continue
      }
    }
    return reader.get(bucket, key)
  }

  func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] {
    var stored: [(key: Bytes, value: Bytes)] = []
    reader.scan(bucket, after: nil) { key, value in
      stored.append((Bytes(key), Bytes(value)))
      return true
    }
    if let rule: String = reader.scanFailure { damaged(rule) }
    var changes = committing?.changes[Int(bucket.rawValue)] ?? [:]
    changes.merge(running.changes[Int(bucket.rawValue)]) { _, later in later }
    if bucket == .meta, index > 0 { changes[MetaKey.consistentIndex] = .put(MetaKey.encode(index)) }
    if changes.isEmpty { return stored }
    stored.removeAll { changes[Key($0.key)] != nil }
    for case (let key, .put(let value)) in changes { stored.append((key.bytes, value)) }
    return stored.sorted { compareBytes($0.key, $1.key) < 0 }
  }

  var hasSkippedValues: Bool { opening.hasSkippedValues }
  var isolatesDamage: Bool {
    get { verified.isolatesDamage }
    set { verified.isolatesDamage = newValue }
  }
  func takeDamage() -> String? { reader.environment.takeDamage() }

  func endTurn() {
    reader.rest()
    verified.endTurn()
  }

  var openReaders: Int { LMDBReader.count.load(ordering: .relaxed) }

  func frozenView() -> any FrozenView {
    do throws(BackendError) { return try LMDBView(reader.environment) } catch {
      if case .damaged(_, let rule) = error { reader.environment.stop(damage: rule) }
      broken("no frozen view of the store: \(error)")
    }
  }

  // MARK: Commits

  var pendingOperations: Int { running.operations }
  var pendingBytes: Int { running.estimatedBytes }
  var isCommitting: Bool { committing != nil }
  var committingChanges: Int { committing.map { $0.operations + $0.estimatedBytes / 1_024 } ?? 0 }
  /// True if a commit would write anything. Entries that change nothing still raise the consistent index.
  var hasUnsealed: Bool { !running.isEmpty || index != sealedIndex }

  @discardableResult func seal() -> Bool {
    if isCommitting || holdsCommits { return false }
    if !hasUnsealed { return true }
    if index != sealedIndex {
      running.change(.meta, MetaKey.consistentIndex.bytes, .put(MetaKey.encode(index)))
      sealedIndex = index
    }
    let sealed = running
    committing = sealed
    running = spare ?? Batch()
    spare = nil
    committer.post(.commit(sealed))
    return true
  }

  func commitAndWait() { commit(waitsForSpace: true) }

  func commitUnlessFull() throws(BackendError) {
    commit(waitsForSpace: false)
    if let shortage { throw shortage }
  }

  private func commit(waitsForSpace: Bool) {
    waitForCommit(waitsForSpace: waitsForSpace)
    seal()
    waitForCommit(waitsForSpace: waitsForSpace)
  }

  private func waitForCommit(waitsForSpace: Bool) {
    while isCommitting, waitsForSpace || shortage == nil {
      guard let reports = committer.reports.waitForAll() else { return }
      for report in reports { handle(report) }
    }
  }

  func reapCommit() {
    for report in committer.reports.takeAll() { handle(report) }
  }

  private func handle(_ report: CommitThread.Report) {
    switch report {
    case .committed(let seconds, let sizes, let tree):
      // The turn's transaction may be older than the commit, and the batch is freed now.
      reader.rest()
      verified.use(tree, of: reader.environment)
      shortage = nil
      lastCommitSeconds = seconds
      commits += 1
      self.sizes = sizes
      recycle()
    case .defragmented(let copy, let sizes, let tree):
      replaceEnvironment(with: copy, tree)
      self.sizes = sizes
      isDefragmenting = false
      defragmentResult = .success(())
    case .defragmentFailed(let error):
      isDefragmenting = false
      defragmentResult = .failure(error)
    case .outOfSpace(let error): shortage = error
    case .reopened(let environment, let tree): replaceEnvironment(with: environment, tree)
    case .failed(.damaged(_, let rule)): reader.environment.stop(damage: rule)
    // After a failed commit the state of the file is unknown until it is opened again, so the process stops.
    case .failed(let error):
      // A damaged list of free pages, for example, makes LMDB write far outside the file.
      if case .damaged(let rule)? = (try? LMDBView(reader.environment))?.verify() { damaged(rule) }
      broken("the store could not be made durable: \(error)\(error.remedy)")
    }
  }

  private func recycle() {
    guard let done = committing.take() else { return }
    if done.operations > Limits.Store.largeBatchRows { return committer.post(.free(done)) }
    done.reset()
    spare = done
  }

  private func replaceEnvironment(with copy: LMDBEnvironment, _ tree: RowTree) {
    verified.use(tree, of: copy)
    do throws(BackendError) { openReader = try LMDBReader(copy) } catch {
      broken("the store cannot be read: \(error)")
    }
    reader.rest()
  }

  // MARK: Size and defragmentation

  var sizeBytes: Int64 { max(sizes.allocatedBytes, sizeInUseBytes) }
  var sizeInUseBytes: Int64 {
    sizes.inUseBytes + Int64(running.estimatedBytes + (committing?.estimatedBytes ?? 0))
  }

  func beginDefragment() -> Bool {
    if isDefragmenting { return false }
    isDefragmenting = true
    defragmentResult = nil
    committer.post(.defragment(unsafeNoSync: unsafeNoSync))
    return true
  }

  func takeDefragmentResult() -> Result<Void, BackendError>? { defragmentResult.take() }
}
