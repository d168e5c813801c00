import EtcdBackend
import EtcdBackup
import EtcdBase
import EtcdDisk
import EtcdMVCC
import EtcdStateMachine
import EtcdStoreFiles
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// Applies the entries of a backup to its snapshot, through the state machine of the members.
final class BackupReplay {
  private let moment: RestoreMoment
  private let directory: String
  private let backend: any DurableStore
  private let state: StateMachine
  /// The index of the last applied entry.
  private(set) var last: UInt64
  /// That of the snapshot.
  let history: History?
  /// Wall time of the last applied entries; 0 if there are none.
  private var lastTime: Int64 = 0
  private(set) var appliedCount = 0
  /// The moment is reached.
  private(set) var isFinished = false
  /// Sees the history before each compaction removes it.
  var search: ChangeScan?
  /// Gets the index of each applied entry, and the store after it.
  var onEntry: ((UInt64, Store) -> Void)?
  var store: Store { state.store }

  /// - Parameters:
  ///   - file: its digest was checked.
  ///   - v2: that of the file, which also has the members of the cluster.
  ///   - directory: for the store.
  ///   - moment: `RestorePlanner.moment`, so not a time.
  init(
    _ file: SnapshotFile, _ v2: V2TreeCopy, in directory: String, until moment: RestoreMoment
  ) throws {
    self.moment = moment
    self.directory = directory
    history = file.history
    let store: any StagedStore = try defaultStoreEngine.stage(
      image: file.path, path: directory + "/db", unsafeNoSync: true)
    try store.install()
    backend = try store.open {}
    let tree = V2Store()
    try tree.recover(v2.tree)
    let membership = ClusterMembership(clusterID: ClusterID(0), tree: tree, backend: backend)
    try membership.recover()
    state = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: 0))
    state.auth.trustsEmptyRanges = true
    last = backend.consistentIndex
  }

  /// Applies the entries of a file up to the moment.
  func apply(_ path: String, _ file: BackupFile) throws {
    do { try applyRecords(path, file) } catch let error as WALError {
      if case .laterRelease(let later) = error { throw BackupError("\(file.name) is \(later.reason)") }
      throw BackupError("\(file.name) is damaged: \(error.fault)")
    }
  }

  private func applyRecords(_ path: String, _ file: BackupFile) throws {
    let source = try SystemDisk().open(path, .read)
    defer { source.close() }
    let reader = AppliedLogReader(source)
    var newest: UInt64 = 0
    while let record = try reader.next() {
      switch record {
      case .mark(let mark):
        state.v2.unixNow = mark.wall
      case .entry(let entry):
        newest = entry.index
        try apply(entry)
        if isFinished { return }
      }
    }
    guard newest == file.last else { throw BackupError("\(file.name) is damaged: it ends at entry \(newest)") }
  }

  private func apply(_ entry: Entry) throws {
    // A file may begin before the snapshot.
    if entry.index <= last { return }
    if case .entry(let index) = moment, entry.index > index { return isFinished = true }
    if case .revision(let revision) = moment, state.store.currentRevision >= revision {
      return isFinished = true
    }
    guard entry.index == last + 1 else {
      throw BackupError("entries \(last + 1) to \(entry.index - 1) are missing in the backup")
    }
    _ = state.apply(entry, now: Instant(nanoseconds: 0)) { _ in false }
    last = entry.index
    lastTime = state.v2.unixNow
    isFinished = moment == .entry(last)
    appliedCount += 1
    if store.isCompacting {
      search?.advance(in: store)
      try store.finishCompactions(commit: backend.commitUnlessFull)
    }
    onEntry?(last, store)
    if appliedCount % Limits.Backup.restoredEntries == 0 || backend.pendingBytes >= Limits.Store.batchBytes {
      try backend.commitUnlessFull()
    }
  }

  var lastTimeField: [(String, String)] { lastTime == 0 ? [] : [("last-change", V2Time.text(lastTime))] }

  /// Writes the state as a snapshot file of the given history, and returns its revision. The replay's directory is removed, because the
  /// caller may need its space for another copy of the store.
  func finish(to path: String, history: History?) throws -> Int64 {
    try backend.commitUnlessFull()
    let revision = state.store.currentRevision
    if case .revision(let wanted) = moment, revision != wanted {
      throw BackupError("the backup has revision \(revision) and not \(wanted)")
    }
    let v2 = V2TreeCopy(keyCount: state.v2.clientKeyCount ?? 0, tree: state.v2.save())
    try SnapshotWriter(ExportSource(backend.frozenView(), v2: v2, history: history)).write(
      to: path, withDigest: true)
    backend.close()
    try SystemDisk().removeTree(directory)
    return revision
  }

  /// Ends a replay that is not finished as a file.
  func close() { backend.close() }
}
