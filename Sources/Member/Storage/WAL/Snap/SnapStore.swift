import EtcdBase
import EtcdDisk
import EtcdWire

/// The directory of snapshot files: etcd's `.snap` files (the raft snapshot with a checksum), and whole stores
/// received from a leader (`.snap.db`).
///
/// A value without state. Any thread may call it, but only one at a time for a directory. As etcd 3.4:
/// etcdserver/api/snap.
package struct SnapStore {
  private let disk: any Disk
  package let directory: String
  private let log: Log

  package init(_ disk: any Disk, directory: String, log: Log = .silent) {
    self.disk = disk
    self.directory = directory
    self.log = log
  }

  /// Saves a snapshot, durable when it returns. An empty one (index 0) is not saved. Returns the number of bytes
  /// written.
  ///
  /// The file is written under another name, synced and renamed, so that a file with a proper name is always
  /// complete.
  @discardableResult
  package func save(_ snapshot: RaftSnapshot) throws(SnapError) -> Int {
    let metadata = snapshot.metadata
    if metadata.index == 0 { return 0 }
    let data = snapshot.encoded()
    let bytes = SnapRecord(crc: CRC32C.of(data), data: data).encoded()
    let name = SnapName(term: metadata.term, index: metadata.index).text
    do throws(DiskError) {
      try replace(path(name), with: bytes, temporary: path("\(temporaryPrefix).\(name).part"))
    } catch { throw .disk(error) }
    return bytes.count
  }

  /// Saves a snapshot of a stopped member's own state, and records it in that member's WAL, so that the next start uses it.
  ///
  /// - Parameter start: the snapshot at which the WAL can be opened until then.
  package func save(
    _ snapshot: RaftSnapshot, recordingIn logDirectory: String, openedAt start: SnapshotMetadata,
    options: WALOptions = WALOptions()
  ) throws {
    let (wal, contents): (WAL, WALContents) = try WAL.open(
      disk, in: logDirectory, at: WALSnapshot(index: start.index, term: start.term), options: options)
    // A start ignores a snapshot beyond the commit index in the WAL.
    var state: HardState = contents.state
    state.commit = max(state.commit, snapshot.metadata.index)
    _ = try wal.append([], state: state, mustSync: true)
    try save(snapshot)
    _ = try wal.saveSnapshot(WALSnapshot(index: snapshot.metadata.index, term: snapshot.metadata.term))
    try wal.close()
  }

  /// Snapshot files by name, newest first, readable or not.
  func names() throws(DiskError) -> [SnapName] {
    try disk.names(in: directory).compactMap(SnapName.init).sorted(by: >)
  }

  /// The newest readable snapshot for which `isKnown` is true. Nil if there is none.
  ///
  /// An unreadable file is renamed to `.broken`, and the next older one is tried. A readable but unknown one stays:
  /// the member stopped between saving it and recording it in the log.
  package func newest(
    where isKnown: (SnapName) throws(WALError) -> Bool
  ) throws(WALError) -> RaftSnapshot? {
    for name in try EtcdWAL.onDisk({ () throws(DiskError) in try names() }) where try isKnown(name) {
      do throws(SnapError) { return try load(name) } catch {
        if case .disk(let error) = error { throw .disk(error) }
        log(.error, "\(error)")
        setAside(name)
      }
    }
    return nil
  }

  /// The newest snapshot to start from with the log in `logDirectory`: readable, recorded in the log, and committed.
  ///
  /// Reads only the part of the log that may record the newest file. Reads more only if that file cannot be used.
  package func newest(knownToLogIn logDirectory: String) throws(WALError) -> RaftSnapshot? {
    try newest { name throws(WALError) in
      try WAL.validSnapshots(disk, in: logDirectory, from: name.index, log: log)
        .contains { $0.term == name.term && $0.index == name.index }
    }
  }

  /// The damage of the snapshot file at `index`. Nil if it has none, or is not written yet.
  package func damage(at index: UInt64) -> SnapError? {
    guard let name: SnapName = try? names().first(where: { $0.index == index }) else { return nil }
    do throws(SnapError) { _ = try load(name) } catch {
      guard case .disk = error else { return error }
    }
    return nil
  }

  /// Whether there is a file for the snapshot at `index`, or for a later one. Nil if the directory cannot be read.
  package func hasSnapshot(from index: UInt64) -> Bool? { (try? names())?.contains { $0.index >= index } }

  /// Reads one file and checks it.
  package func load(_ name: SnapName) throws(SnapError) -> RaftSnapshot {
    let path: String = self.path(name.text)
    let bytes = try onDisk { () throws(DiskError) in try disk.contents(of: path) }
    if bytes.isEmpty { throw .empty(path: path) }
    guard let record = try? SnapRecord(decoding: bytes) else { throw .undecodable(path: path) }
    guard let data = record.data, !data.isEmpty, record.crc != 0 else { throw .empty(path: path) }
    if CRC32C.of(data) != record.crc { throw .checksum(path: path) }
    guard let snapshot = try? RaftSnapshot(decoding: data) else { throw .undecodable(path: path) }
    return snapshot
  }

  /// Removes unfinished files of a crash (`tmp*`, `db.tmp*`) and returns their names. Call it once at start. As etcd
  /// 3.4: etcdserver/server.go and snap/snapshotter.go, cleanupSnapdir.
  @discardableResult
  package func removeLeftovers() throws(SnapError) -> [String] {
    try onDisk { () throws(DiskError) in
      let left = try disk.names(in: directory).filter {
        $0.hasPrefix(temporaryPrefix) || $0.hasPrefix("db.tmp")
      }
      for name in left {
        log(.info, "found orphaned temporary file; deleting: \(name)")
        try disk.remove(path(name))
      }
      return left
    }
  }

  /// Removes the oldest snapshot files and received stores beyond `keep` of each. Returns their paths.
  ///
  /// - Parameter needed: the index of the snapshot that a start would use. Its files stay even beyond `keep`. Later ones cannot
  ///   replace them: the log has not recorded them yet, or never will after a crash.
  package func purge(keep: Int, needed: UInt64 = .max) throws(SnapError) -> [String] {
    try onDisk { () throws(DiskError) in
      let laterFiles = try names().lastIndex { $0.index == needed } ?? 0
      let stores = try disk.names(in: directory).filter { $0.hasSuffix(".snap.db") }
      let laterStores = stores.reversed().map { path($0) }.firstIndex(of: databasePath(index: needed)) ?? 0
      return try purgeFiles(disk, directory, suffix: ".snap.db", keep: max(keep, laterStores + 1))
        + purgeFiles(disk, directory, suffix: ".snap", keep: max(keep, laterFiles + 1))
    }
  }

  // Received stores.

  /// Path of the received store for the snapshot at `index`, until it replaces the member's own.
  package func databasePath(index: UInt64) -> String { path("\(hex16(index)).snap.db") }

  /// Path for such a store while it is being received. Sync it, then call `adoptDatabase`.
  package func databasePartPath(index: UInt64) -> String { path("\(temporaryPrefix).\(hex16(index)).db") }

  /// Exists if the received store at `index` is known to contain everything in the member's own. It lets a start that finishes an
  /// interrupted install decide as the running member would have.
  package func supersessionNote(index: UInt64) -> RecordFile {
    RecordFile(disk, in: directory, "\(hex16(index)).snap.db.supersedes")
  }

  /// Renames a completely received and synced store, durable when it returns. An existing one is kept.
  package func adoptDatabase(index: UInt64) throws(SnapError) {
    try onDisk { () throws(DiskError) in
      let part = databasePartPath(index: index)
      if try disk.exists(databasePath(index: index)) { return try disk.remove(part) }
      try disk.rename(part, to: databasePath(index: index))
      try disk.syncDirectory(directory)
    }
  }

  /// Removes received stores older than `index`. As etcd 3.4: snap/snapshotter.go, ReleaseSnapDBs.
  package func releaseDatabases(before index: UInt64) throws(SnapError) { try releaseDatabases { $0 < index } }

  /// Removes the received stores whose index satisfies `isUnused`.
  package func releaseDatabases(where isUnused: (UInt64) -> Bool) throws(SnapError) {
    try onDisk { () throws(DiskError) in
      // The engine's files beside a store begin with its name.
      for name in try disk.names(in: directory) where name.dropFirst(16).hasPrefix(".snap.db") {
        guard let found: UInt64 = number(hex16: name.utf8.prefix(16)), isUnused(found) else { continue }
        if name.hasSuffix(".snap.db") {
          log(.warning, "found orphaned .snap.db file; deleting: \(name)")
        } else if ![".index", "-lock", ".supersedes"].contains(where: name.hasSuffix) {
          continue
        }
        try disk.remove(path(name))
      }
    }
  }

  private func replace(_ path: String, with bytes: Bytes, temporary: String) throws(DiskError) {
    let file = try disk.open(temporary, .create)
    defer { file.close() }
    do throws(DiskError) {
      try file.truncate(to: 0)
      try file.write(bytes, at: 0)
      try file.sync()
      try disk.rename(temporary, to: path)
    } catch {
      try? disk.remove(temporary)
      throw error
    }
    try disk.syncDirectory(directory)
  }

  private func setAside(_ name: SnapName) {
    do throws(DiskError) {
      try disk.rename(path(name.text), to: path(name.text + ".broken"))
    } catch {
      log(.warning, "cannot rename broken snapshot file \(path(name.text)): \(error)")
    }
  }

  private func path(_ name: String) -> String { directory + "/" + name }

  private func onDisk<Result>(_ body: () throws(DiskError) -> Result) throws(SnapError) -> Result {
    do throws(DiskError) { return try body() } catch { throw .disk(error) }
  }
}

/// Go's etcd also removes files with this prefix at start.
private let temporaryPrefix = "tmp"
