import EtcdBase
import EtcdDisk
import EtcdWire

/// What an undamaged log holds of the committed history.
package struct IntactLog: Sendable {
  /// The snapshot that the log begins at.
  package var start: WALSnapshot
  /// The committed entries behind it.
  package var committed: [Entry]

  package init(start: WALSnapshot, committed: [Entry]) {
    self.start = start
    self.committed = committed
  }
}

/// Makes the log of a stopped member begin at a snapshot from another member.
package struct LogRepair {
  private let disk: any Disk
  private let directory: String
  private let snapshots: SnapStore
  private let options: WALOptions

  package init(_ disk: any Disk, wal directory: String, _ snapshots: SnapStore, options: WALOptions) {
    self.disk = disk
    self.directory = directory
    self.snapshots = snapshots
    self.options = options
  }

  /// Nil if the log is damaged or cut short. The store may have `applied` entries whose commit the log has not recorded yet.
  package func intactLog(applied: UInt64 = 0) throws(WALError) -> IntactLog? {
    do throws(WALError) {
      let (wal, contents, start) = try open()
      defer { try? wal.close() }
      let commit: UInt64 = contents.state.commit
      guard commit <= wal.lastIndex else { return nil }
      return IntactLog(start: start, committed: contents.entries.filter { $0.index <= max(commit, applied) })
    } catch {
      if case .disk = error { throw error }
      return nil
    }
  }

  /// The position of the last entry.
  package func end() throws(WALError) -> WALSnapshot {
    let (wal, contents, start) = try open()
    try? wal.close()
    return contents.entries.last.map { WALSnapshot(index: $0.index, term: $0.term) } ?? start
  }

  /// For an intact log: keeps term, vote, commit index and the entries behind the snapshot, which must not be older than its start.
  package func add(_ snapshot: RaftSnapshot) throws {
    let (wal, contents, _) = try open()
    let state: HardState = contents.state
    let term: UInt64 = max(state.term, snapshot.metadata.term)
    try note(
      snapshot, in: wal, HardState(term: term, vote: term == state.term ? state.vote : 0, commit: state.commit))
  }

  /// For a lost log: sets its files aside, and begins a new one. The snapshot must meet the conditions of `LostLog`.
  ///
  /// - Parameter suffix: is appended to the names of the old files.
  package func replace(by snapshot: RaftSnapshot, _ metadata: WALMetadata, keepingAs suffix: String) throws {
    try setAside(".wal", in: directory, suffix: suffix)
    try setAside(".snap", in: snapshots.directory, suffix: suffix)
    let wal: WAL = try WAL.create(disk, in: directory, metadata: metadata.encoded(), options: options)
    // The member may have voted in this term. A vote for itself keeps it from another one.
    try note(snapshot, in: wal, HardState(term: snapshot.metadata.term, vote: metadata.nodeID, commit: 0))
  }

  private func open() throws(WALError) -> (WAL, WALContents, start: WALSnapshot) {
    let place: SnapshotMetadata = try snapshots.newest(knownToLogIn: directory)?.metadata ?? SnapshotMetadata()
    let start: WALSnapshot = WALSnapshot(index: place.index, term: place.term)
    var (wal, contents): (WAL, WALContents) = try WAL.open(disk, in: directory, at: start, options: options)
    contents.state.commit = max(contents.state.commit, place.index)
    return (wal, contents, start)
  }

  private func note(_ snapshot: RaftSnapshot, in wal: WAL, _ state: HardState) throws {
    var state = state
    state.commit = max(state.commit, snapshot.metadata.index)
    try snapshots.save(snapshot)
    wal.add(WALSnapshot(index: snapshot.metadata.index, term: snapshot.metadata.term))
    try wal.add([], state: state)
    try wal.close()
  }

  private func setAside(_ kind: String, in directory: String, suffix: String) throws(DiskError) {
    for name in try disk.names(in: directory) where name.hasSuffix(kind) {
      try disk.rename(directory + "/" + name, to: directory + "/" + name + suffix)
    }
    try disk.syncDirectory(directory)
  }
}
