import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdPeers
import EtcdPlatform
import EtcdRecovery
import EtcdStateMachine
import EtcdStoreFiles
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// `member/lost-writes`: the committed revisions in data that was set aside which a recovery has not taken over.
///
/// The lobby creates the record before it sets aside data that no operator has given up. The member fills it in once it has joined the new
/// history, which names its branch point. The result then stays with the copy, whatever happens to the cluster later.
struct LostWrites {
  private let disk: any Disk
  private let directory: DataDirectory

  init(_ disk: any Disk, _ directory: DataDirectory) {
    self.disk = disk
    self.directory = directory
  }

  private var file: RecordFile { RecordFile(disk, in: directory.member, "lost-writes") }
  private var storePath: String { directory.snap + "/db" }

  /// Nil if nothing is known to be lost. It blocks on the disk.
  ///
  /// - Parameter history: that of the running member; nil until it has learned it.
  func revisions(beside history: History?) throws -> ClosedRange<Int64>? {
    guard let record = file.read() else { return nil }
    if let first = record["first"]?.int64, let last = record["last"]?.int64, first <= last {
      return first...last
    }
    guard let history else { return nil }
    guard let branchPoint = branchPoint(of: history), let last = try lastRevision(after: branchPoint) else {
      try file.remove()
      return nil
    }
    // A full disk must not hide the result.
    try? file.write(JSONValue(["first": .integer(branchPoint + 1), "last": .integer(last)]))
    return branchPoint + 1...last
  }

  /// Nil unless the history descends from the timeline of this data.
  private func branchPoint(of history: History) -> Int64? {
    guard let own = HistoryFile(disk, member: directory.member).history else { return nil }
    return history.ancestors.first { $0.timeline == own.timeline }?.revision
  }

  private func lastRevision(after branchPoint: Int64) throws -> Int64? {
    let store = try SnapshotFile(path: storePath)
    defer { withExtendedLifetime(store) {} }
    guard let rows = store.image.bucketNames.firstIndex(of: Bucket.key.name.bytes) else { return nil }
    var last = branchPoint
    try store.image.scan(rows, after: RevisionKey.encode(Revision(main: branchPoint), isTombstone: false)) {
      key, _ in
      last = max(last, RevisionKey.decode(key)?.revision.main ?? 0)
      return true
    }
    // A compaction removes the rows of deletions.
    let compaction = try store.image.value(.meta, MetaKey.scheduledCompaction)
    last = max(last, compaction?.withUnsafeBytes { RevisionKey.decode($0)?.revision.main } ?? 0)
    return last > branchPoint ? last : nil
  }

  /// Call it before the data is set aside. A failure does not keep the member from rejoining.
  static func prepare(_ settings: Settings, log: Log) {
    let data = LostWrites(localDisk.value, settings.directory)
    do {
      // The record comes first, so that a replay that crashes is not repeated.
      guard try !data.file.exists(), (try? JoinFiles(data.disk, data.directory).checkRoomForCopy()) != nil
      else { return }
      let lock = try data.directory.lock(data.disk)
      defer { lock.close() }
      try data.file.write(.object([]))
      try data.applyCommittedEntries(settings)
    } catch { log(.warning, "cannot check whether this member has writes that its cluster lacks: \(error)") }
  }

  /// After a crash, the last writes are only in the WAL, where a restore from the copy would miss them. This applies what a restart would.
  private func applyCommittedEntries(_ settings: Settings) throws {
    let snapshot = try SnapStore(disk, directory: directory.snap, log: .silent).newest(
      knownToLogIn: directory.wal)
    let start = snapshot?.metadata ?? SnapshotMetadata()
    let wal = try WAL.read(disk, in: directory.wal, at: WALSnapshot(index: start.index, term: start.term))
    let stored = try SnapshotFile(path: storePath).consistentIndex()
    guard stored >= start.index, stored < wal.state.commit else { return }
    try defaultStoreEngine.verify(path: storePath)
    let store = try defaultStoreEngine.open(path: storePath, unsafeNoSync: false, log: .silent) {}
    defer { store.close() }
    let tree = V2Store()
    let clusterID = ClusterID(try WALMetadata(decoding: wal.metadata).clusterID)
    let membership = ClusterMembership(clusterID: clusterID, tree: tree, backend: store)
    membership.maxLearners = settings.maxLearners
    if let data = snapshot?.data, !data.isEmpty {
      try tree.recover(data)
      try membership.recover()
    }
    let state = StateMachine(
      backend: store, v2: tree, membership: membership,
      options: StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: 0))
    _ = ForcedCluster.apply(wal.entries.filter { $0.index <= wal.state.commit }, after: start, to: state)
    try store.commitUnlessFull()
  }
}
