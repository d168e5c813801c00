import EtcdBackend
import EtcdBase

/// A durable store in memory. It keeps two copies of its content: what was written, and what a crash would leave.
package final class MemoryStore: DurableStore {
  package enum Commits: Sendable {
    /// `seal` makes the batch durable at once.
    case immediately
    /// `seal` only starts a commit. `completeCommit` ends it.
    case onDemand
  }

  private typealias Write = (MemoryBackend) -> Void

  private let mode: Commits
  private let onCommitted: @Sendable () -> Void
  private var written: MemoryBackend = MemoryBackend()
  private var durable: MemoryBackend = MemoryBackend()
  private var running: [Write] = []
  /// The commit in progress, until `reapCommit`.
  private var sealed: [Write]?
  private var isReported: Bool = false
  private var defragmentResult: Result<Void, BackendError>?

  package private(set) var pendingBytes: Int = 0
  package private(set) var commits: UInt64 = 0
  package private(set) var isDefragmenting: Bool = false
  package private(set) var isClosed: Bool = false
  package var holdsCommits: Bool = false
  /// Set it to act a full disk: no commit or defragmentation ends until it is nil again and `completeCommit` is called.
  package var shortage: BackendError?

  package init(commits: Commits = .immediately, onCommitted: @escaping @Sendable () -> Void = {}) {
    mode = commits
    self.onCommitted = onCommitted
  }

  // MARK: For tests

  /// The current commit becomes durable, as if a commit thread had reported it.
  package func completeCommit() {
    guard let sealed, !isReported, shortage == nil else { return }
    for write in sealed { write(durable) }
    isReported = true
    onCommitted()
  }

  /// Drops everything that was not durable.
  package func crash() { load(frozenView()) }

  /// A new store with the durable content, as after a restart.
  package func reopened(commits: Commits? = nil, onCommitted: @escaping @Sendable () -> Void = {})
    -> MemoryStore
  {
    let other: MemoryStore = MemoryStore(commits: commits ?? mode, onCommitted: onCommitted)
    other.load(frozenView())
    return other
  }

  /// Replaces the content with that of `view`, durable at once: a received snapshot.
  package func load(_ view: any FrozenView) {
    (written, durable) = (Self.copy(of: view), Self.copy(of: view))
    (running, sealed, isReported, pendingBytes) = ([], nil, false, 0)
    holdsCommits = false
  }

  private static func copy(of view: any FrozenView) -> MemoryBackend {
    let copy: MemoryBackend = MemoryBackend()
    for bucket in Bucket.allCases {
      view.scan(bucket) { key, value in
        if bucket != .key {
          copy.put(bucket, Bytes(key), Bytes(value))
        } else if let (revision, isTombstone) = RevisionKey.decode(key) {
          copy.appendRow(revision, isTombstone: isTombstone, record: Bytes(value))
        }
        return true
      }
    }
    return copy
  }

  // MARK: Writes

  private func write(bytes: Int = 0, _ write: @escaping Write) {
    invariant(!isClosed, "the store is written after it was closed")
    write(written)
    running.append(write)
    pendingBytes += bytes
  }

  package func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) {
    write(bytes: record.count) { $0.appendRow(revision, isTombstone: isTombstone, record: record) }
  }

  package func deleteRow(_ revision: Revision, isTombstone: Bool) {
    write { $0.deleteRow(revision, isTombstone: isTombstone) }
  }

  package func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) {
    write(bytes: key.count + value.count) { $0.put(bucket, key, value) }
  }

  package func delete(_ bucket: Bucket, _ key: Bytes) { write { $0.delete(bucket, key) } }

  package var consistentIndex: UInt64 {
    get { written.consistentIndex }
    set { if newValue != consistentIndex { write { $0.consistentIndex = newValue } } }
  }

  package func renumber(consistentIndex: UInt64) {
    put(.meta, MetaKey.consistentIndex.bytes, MetaKey.encode(consistentIndex))
    commitAndWait()
  }

  // MARK: Reads

  package func row(
    at revision: Revision, _ body: (_ record: UnsafeRawBufferPointer, _ isTombstone: Bool) -> Void
  ) -> Bool { written.row(at: revision, body) }

  package func scanRows(
    from: Revision, through: Revision,
    _ visit: (_ revision: Revision, _ isTombstone: Bool, _ record: UnsafeRawBufferPointer) -> Bool
  ) { written.scanRows(from: from, through: through, visit) }

  package func get(_ bucket: Bucket, _ key: Bytes) -> Bytes? { written.get(bucket, key) }
  package func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] { written.pairs(bucket) }
  package func frozenView() -> any FrozenView { durable.frozenView() }
  package func endTurn() {}

  package var sizeBytes: Int64 { written.sizeBytes }
  package var sizeInUseBytes: Int64 { written.sizeInUseBytes }
  package var openReaders: Int { 0 }

  // MARK: Commits

  package var pendingOperations: Int { running.count }
  package var hasUnsealed: Bool { !running.isEmpty }
  package var isCommitting: Bool { sealed != nil }
  package var lastCommitSeconds: Double? { commits > 0 ? 0 : nil }

  @discardableResult package func seal() -> Bool {
    if isCommitting || holdsCommits { return false }
    if running.isEmpty { return true }
    (sealed, running, pendingBytes) = (running, [], 0)
    if mode == .immediately { completeCommit() }
    return true
  }

  package func reapCommit() {
    if isDefragmenting, shortage == nil { (isDefragmenting, defragmentResult) = (false, .success(())) }
    guard isReported else { return }
    (sealed, isReported) = (nil, false)
    commits += 1
  }

  package func commitAndWait() {
    completeCommit()
    reapCommit()
    seal()
    completeCommit()
    reapCommit()
  }

  package func beginDefragment() -> Bool {
    if isDefragmenting { return false }
    (isDefragmenting, defragmentResult) = (true, nil)
    onCommitted()
    return true
  }

  package func takeDefragmentResult() -> Result<Void, BackendError>? { defragmentResult.take() }

  package func close() {
    commitAndWait()
    isClosed = true
  }
}
