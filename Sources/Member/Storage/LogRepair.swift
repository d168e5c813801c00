import Base
import Wire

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

  /// Term, vote and commit index of an intact log. Nil if the log is damaged or cut short.
  package func intactState() throws(WALError) -> HardState? {
    do throws(WALError) {
      let (wal, state) = try open()
      defer { try? wal.close() }
      return state.commit <= wal.lastIndex ? state : nil
    } catch {
      if case .disk = error { throw error }
      return nil
    }
  }

  /// For an intact log: keeps term, vote and the entries behind the snapshot, which must not be older than the log's commit index.
  package func add(_ snapshot: RaftSnapshot) throws {
    let (wal, state) = try open()
    let term: UInt64 = max(state.term, snapshot.metadata.term)
    try note(snapshot, in: wal, term: term, vote: term == state.term ? state.vote : 0)
  }

  /// For a lost log: sets its files aside, and begins a new one. The snapshot must meet the conditions of `LostLog`.
  package func replace(by snapshot: RaftSnapshot, _ metadata: WALMetadata) throws {
    try setAside(in: directory, suffix: ".wal")
    try setAside(in: snapshots.directory, suffix: ".snap")
    let wal: WAL = try WAL.create(disk, in: directory, metadata: metadata.encoded(), options: options)
    // The member may have voted in this term. A vote for itself keeps it from another one.
    try note(snapshot, in: wal, term: snapshot.metadata.term, vote: metadata.nodeID)
  }

  private func open() throws(WALError) -> (WAL, HardState) {
    let place: SnapshotMetadata = try snapshots.newest(knownToLogIn: directory)?.metadata ?? SnapshotMetadata()
    var (wal, contents): (WAL, WALContents) = try WAL.open(
      disk, in: directory, at: WALSnapshot(index: place.index, term: place.term), options: options)
    contents.state.commit = max(contents.state.commit, place.index)
    return (wal, contents.state)
  }

  private func note(_ snapshot: RaftSnapshot, in wal: WAL, term: UInt64, vote: UInt64) throws {
    try snapshots.save(snapshot)
    wal.add(WALSnapshot(index: snapshot.metadata.index, term: snapshot.metadata.term))
    try wal.add([], state: HardState(term: term, vote: vote, commit: snapshot.metadata.index))
    try wal.close()
  }

  /// Keeps the files of the last damage for an investigation, and no earlier ones.
  private func setAside(in directory: String, suffix: String) throws(DiskError) {
    let names: [String] = try disk.names(in: directory)
    guard names.contains(where: { $0.hasSuffix(suffix) }) else { return }
    for name in names where name.hasSuffix(suffix + ".broken") { try disk.remove(directory + "/" + name) }
    for name in names where name.hasSuffix(suffix) {
      try disk.rename(directory + "/" + name, to: directory + "/" + name + ".broken")
    }
    try disk.syncDirectory(directory)
  }
}
