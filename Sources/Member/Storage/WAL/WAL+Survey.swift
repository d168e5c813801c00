import EtcdBase
import EtcdDisk
import EtcdWire

/// Reading a log without locking it.
extension WAL {
  /// The snapshots that a member may start from, oldest first: those that the log records and whose index is
  /// committed.
  ///
  /// Reads only the files from the newest that begins at or before `index`. They hold every record of a snapshot at
  /// or behind it. As etcd 3.4: wal/wal.go, ValidSnapshotEntries (which reads all files).
  package static func validSnapshots(
    _ disk: any Disk, in directory: String, from index: UInt64 = 0, log: Log = .silent
  ) throws(WALError) -> [WALSnapshot] {
    try surveySnapshots(disk, in: directory, from: index, log: log).committedSnapshots
  }

  /// The last of the `validSnapshots`. Its `confState` is empty unless the record has one.
  package static func newestSnapshot(_ disk: any Disk, in directory: String, from index: UInt64)
    throws(WALError)
    -> SnapshotMetadata?
  {
    let replay: WALReplay = try surveySnapshots(disk, in: directory, from: index, log: .silent)
    return replay.committedSnapshots.max { $0.index < $1.index }.map {
      SnapshotMetadata(confState: replay.confStates[$0.index] ?? ConfState(), index: $0.index, term: $0.term)
    }
  }

  private static func surveySnapshots(
    _ disk: any Disk, in directory: String, from index: UInt64, log: Log
  ) throws(WALError) -> WALReplay {
    let names = contiguous(try fileNames(disk, in: directory, log: log))
    if names.isEmpty { throw .fileNotFound(directory: directory) }
    let first = names.lastIndex { $0.firstIndex <= index } ?? 0
    var (replay, _) = try survey(
      disk, directory, Array(names[first...]), at: WALSnapshot(), takesEntries: false)
    if replay.contents.state.isEmpty, first > 0 {
      // Go starts a file without the state if none was saved since its start. Then an earlier file has it.
      (replay, _) = try survey(disk, directory, names, at: WALSnapshot(), takesEntries: false)
    }
    return replay
  }

  /// Checks every record that a start from the snapshot at `index` would read, up to where the log ends now. The log may be written
  /// meanwhile.
  package static func scrub(
    _ disk: any Disk, in directory: String, from index: UInt64, to end: WALEnd, isPaced: Bool = false
  )
    throws(WALError) -> WALScrub
  {
    let place: WALEnd.Place = end.current
    let names: [WALName] = try fileNames(disk, in: directory, holding: index, log: .silent)
      .filter { $0.sequence <= place.file.sequence }
    guard names.last?.sequence == place.file.sequence else { throw .fileNotFound(directory: directory) }
    let (replay, reader): (WALReplay, WALReader) = try survey(
      disk, directory, names, at: WALSnapshot(), takesEntries: false, end: place.offset, isPaced: isPaced)
    guard reader.offset == place.offset else { throw reader.damaged(.lostRecords) }
    return WALScrub(
      bytes: reader.readBytes, recordsSnapshot: index > 0 && replay.snapshots.contains { $0.index == index })
  }

  /// Reads a log that another process may be writing. A torn end is treated as the end.
  package static func read(
    _ disk: any Disk, in directory: String, at snapshot: WALSnapshot
  ) throws(WALError) -> WALContents {
    let names = try fileNames(disk, in: directory, holding: snapshot.index, log: .silent)
    let (replay, reader) = try survey(disk, directory, names, at: snapshot, takesEntries: true)
    guard replay.hasMetadata else { throw reader.damaged(.noMetadata) }
    return replay.contents
  }

  /// The last files without a gap. A purge interrupted by a crash may have left a gap before them.
  private static func contiguous(_ names: [WALName]) -> [WALName] {
    var first = max(names.count - 1, 0)
    while first > 0, names[first - 1].sequence &+ 1 == names[first].sequence { first -= 1 }
    return Array(names[first...])
  }

  private static func survey(
    _ disk: any Disk, _ directory: String, _ names: [WALName], at snapshot: WALSnapshot, takesEntries: Bool,
    end: Int? = nil, isPaced: Bool = false
  ) throws(WALError) -> (WALReplay, WALReader) {
    var files: [any DiskFile] = []
    defer { for file in files { file.close() } }
    for name in names {
      files.append(try onDisk { () throws(DiskError) in try disk.open(directory + "/" + name.text, .read) })
    }
    let reader = WALReader(files, end: end)
    if isPaced { reader.pace = ReadPace() }
    var replay = WALReplay(from: snapshot)
    _ = try replay.run(reader, takesEntries: takesEntries)
    return (replay, reader)
  }
}
