import EtcdBackend
import EtcdBase
import EtcdChecksums

/// A durable store in memory. It keeps two copies of its content: what was written, and what a crash would leave.
package final class MemoryStore: DurableStore {
  package enum Commits: Sendable {
    /// `seal` makes the batch durable at once.
    case immediately
    /// `seal` only starts a commit. `completeCommit` ends it.
    case onDemand
  }

  package enum Write {
    case appendRow(Revision, isTombstone: Bool, record: Bytes)
    case deleteRow(Revision, isTombstone: Bool)
    case put(Bucket, key: Bytes, value: Bytes)
    case delete(Bucket, key: Bytes)

    package func apply(to backend: MemoryBackend) {
      switch self {
      case .appendRow(let revision, let isTombstone, let record):
        backend.appendRow(revision, isTombstone: isTombstone, record: record)
      case .deleteRow(let revision, let isTombstone): backend.deleteRow(revision, isTombstone: isTombstone)
      case .put(let bucket, let key, let value): backend.put(bucket, key, value)
      case .delete(let bucket, let key): backend.delete(bucket, key)
      }
    }

    /// The write that stores a pair of a `FrozenView`.
    package init(_ bucket: Bucket, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
      if bucket == .key, let (revision, isTombstone) = RevisionKey.decode(key) {
        self = .appendRow(revision, isTombstone: isTombstone, record: Bytes(value))
      } else {
        self = .put(bucket, key: Bytes(key), value: Bytes(value))
      }
    }
  }

  /// Takes the place of the commit thread.
  package protocol Committer: AnyObject {
    /// Makes the writes durable in the background, and then calls `completeCommit`.
    func begin(_ writes: [Write], of store: MemoryStore)
    /// Blocks until the commit in progress is complete. A store that is closing does not wait for disk space.
    func awaitCommit(isClosing: Bool)
    func close()
    /// Blocks for as long as it takes to apply an entry.
    func awaitProcessor()
  }

  package var committer: (any Committer)?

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
  /// What a defragmentation would free.
  package var freeBytes: Int64 = 0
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
    for write in sealed { write.apply(to: durable) }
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
        Write(bucket, key, value).apply(to: copy)
        return true
      }
    }
    return copy
  }

  // MARK: Writes

  private func write(bytes: Int = 0, _ write: Write) {
    invariant(!isClosed, "the store is written after it was closed")
    write.apply(to: written)
    running.append(write)
    pendingBytes += bytes
  }

  package func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) {
    write(bytes: record.count, .appendRow(revision, isTombstone: isTombstone, record: record))
  }

  package func deleteRow(_ revision: Revision, isTombstone: Bool) {
    write(.deleteRow(revision, isTombstone: isTombstone))
  }

  package func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) {
    write(bytes: key.count + value.count, .put(bucket, key: key, value: value))
  }

  package func delete(_ bucket: Bucket, _ key: Bytes) { write(.delete(bucket, key: key)) }

  package var consistentIndex: UInt64 {
    get { written.consistentIndex }
    set {
      invariant(newValue >= consistentIndex, "consistent index \(newValue) below \(consistentIndex)")
      guard newValue > consistentIndex else { return }
      committer?.awaitProcessor()
      write(.put(.meta, key: MetaKey.consistentIndex.bytes, value: MetaKey.encode(newValue)))
    }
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

  package var sizeBytes: Int64 { written.sizeBytes + freeBytes }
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
    if let committer, let sealed {
      committer.begin(sealed, of: self)
    } else if mode == .immediately {
      completeCommit()
    }
    return true
  }

  package func reapCommit() {
    if isDefragmenting, shortage == nil {
      isDefragmenting = false
      defragmentResult = .success(())
      freeBytes = 0
    }
    guard isReported else { return }
    (sealed, isReported) = (nil, false)
    commits += 1
  }

  package func commitAndWait() { commitAndWait(isClosing: false) }

  private func commitAndWait(isClosing: Bool) {
    func finishCommit() {
      committer?.awaitCommit(isClosing: isClosing)
      completeCommit()
      reapCommit()
    }
    finishCommit()
    seal()
    finishCommit()
  }

  package func beginDefragment() -> Bool {
    if isDefragmenting { return false }
    (isDefragmenting, defragmentResult) = (true, nil)
    onCommitted()
    return true
  }

  package func takeDefragmentResult() -> Result<Void, BackendError>? { defragmentResult.take() }

  package func close() {
    commitAndWait(isClosing: true)
    committer?.close()
    isClosed = true
  }
}
