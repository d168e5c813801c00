import EtcdBase
import EtcdDisk
import EtcdWire

/// The content of a log when it was opened.
package struct WALContents: Sendable {
  /// The encoded ids of member and cluster, as passed to `create`.
  package var metadata: Bytes = []
  package var state = HardState()
  /// Every entry behind the snapshot the log was opened at, without gaps.
  package var entries: [Entry] = []
  /// Path of a copy made before a torn end was cut off.
  package var brokenCopy: String?
}

extension WAL {
  /// Creates a log. Its first file gets its name when it is complete, so that a crash leaves a whole log or none.
  /// Every file begins with `metadata`. The directory may exist already with other files in it: it may be a mount
  /// point. As etcd 3.4: wal/wal.go, Create (which replaces the whole directory).
  package static func create(
    _ disk: any Disk, in directory: String, metadata: Bytes, options: WALOptions = WALOptions()
  ) throws(WALError) -> WAL {
    if disk.hasWAL(in: directory) { throw .exists(directory: directory) }
    return try onDisk { () throws(DiskError) in
      // Go's etcd and earlier releases create the log here. If their rename failed, it was left behind.
      if disk.hasWAL(in: directory + ".tmp") { try? disk.removeTree(directory + ".tmp") }
      try disk.makeDirectories(directory)
      try removeTemporaryFiles(disk, in: directory)
      return try build(disk, in: directory, metadata: metadata, options: options)
    }
  }

  /// Removes files that a killed process had prepared. Each has the size of a whole one.
  private static func removeTemporaryFiles(_ disk: any Disk, in directory: String) throws(DiskError) {
    for name in try disk.names(in: directory) where name.hasSuffix(".tmp") {
      try disk.remove(directory + "/" + name)
    }
  }

  private static func build(
    _ disk: any Disk, in directory: String, metadata: Bytes, options: WALOptions
  ) throws(DiskError) -> WAL {
    let name = WALName(sequence: 0, firstIndex: 0)
    let path = directory + "/" + name.text
    let file = try disk.open(path + ".tmp", .create)
    do throws(DiskError) {
      let wal = WAL(
        disk: disk, directory: directory, options: options, metadata: metadata,
        segments: [Segment(name: name, file: file)], offset: 0, checksum: 0, state: HardState(), lastIndex: 0)
      try file.lock()
      try wal.reserveBlocks(options.segmentBytes)
      wal.addHead()
      wal.encoder.add(.snapshot, WALSnapshot())
      var work = WALWork()
      try wal.write(&work)
      try wal.sync(&work)
      try disk.rename(path + ".tmp", to: path)
      file.path = path
      wal.end.current = WALEnd.Place(file: name, offset: wal.offset)
      try disk.syncDirectory(directory)
      return wal
    } catch {
      file.close()
      try? disk.remove(path + ".tmp")
      throw error
    }
  }

  /// Allocates the blocks of the last file in advance, if there is space. Without them the log is slower, not wrong.
  private func reserveBlocks(_ count: Int) throws(DiskError) {
    do throws(DiskError) { try tail.file.preallocate(to: count) } catch {
      options.log(.warning, "failed to allocate space for the wal file (\(error))")
      // Free what was allocated before it failed: the store needs the space.
      try tail.file.truncate(to: offset)
    }
  }

  /// Opens the log for appending and reads the part behind `snapshot`.
  ///
  /// A torn end (the last write before a power failure) is copied to a `.broken` file and cut off. Any other damage
  /// is an error. The log is synced before this returns: the last process may have been killed between its write and
  /// its sync, and the caller relies on what it gets. As etcd 3.4: wal/wal.go, Open and ReadAll; wal/repair.go.
  ///
  /// - Parameter index: an entry that is known to have been durable. If the log ends before it, or if the log itself shows that its end
  ///   was durable, the error is `lostRecords`, and no file is changed. Nil treats any such loss as a torn end.
  package static func open(
    _ disk: any Disk, in directory: String, at snapshot: WALSnapshot, reaching index: UInt64? = 0,
    options: WALOptions = WALOptions()
  ) throws(WALError) -> (WAL, WALContents) {
    let names = try fileNames(disk, in: directory, holding: snapshot.index, log: options.log)
    let segments = try lock(disk, directory, names)
    do throws(WALError) {
      return try read(disk, directory, segments, at: snapshot, reaching: index, options)
    } catch {
      for segment in segments { segment.file.close() }
      throw error
    }
  }

  private static func read(
    _ disk: any Disk, _ directory: String, _ segments: [Segment], at snapshot: WALSnapshot,
    reaching index: UInt64?, _ options: WALOptions
  ) throws(WALError) -> (WAL, WALContents) {
    let reader = WALReader(segments.map(\.file))
    var replay = WALReplay(from: snapshot)
    let isTorn = try replay.run(reader, takesEntries: true)
    let tail = segments[segments.count - 1]
    let last: UInt64 = replay.contents.entries.last?.index ?? snapshot.index
    let hasHole: Bool = try reader.isFollowedBySyncedWrite()
    if let index, hasHole || last < index { throw reader.damaged(.lostRecords) }
    if isTorn || hasHole {
      options.log(.notice, "repairing \(reader.path)")
      replay.contents.brokenCopy = try onDisk { () throws(DiskError) in
        try repair(disk, tail.file, end: reader.offset)
      }
      options.log(.notice, "repaired \(reader.path)")
    }
    // A snapshot from another member has replaced entries that contradict it, and no later entry has been written yet.
    if let first: Entry = replay.contents.entries.first, first.term < snapshot.term {
      replay.contents.entries = []
    }
    guard replay.hasMetadata else { throw reader.damaged(.noMetadata) }
    let wal = WAL(
      disk: disk, directory: directory, options: options, metadata: replay.contents.metadata,
      segments: segments,
      offset: reader.offset, checksum: reader.checksum, state: replay.contents.state,
      // A received snapshot is ahead of the entries. The name of the next file must be too: `validSnapshots` begins with the newest file that is
      // named at or before a snapshot, and must find the snapshot's record there.
      lastIndex: max(replay.lastIndex, snapshot.index))
    wal.snapshotIndex = snapshot.index
    try onDisk { () throws(DiskError) in try wal.settle() }
    return (wal, replay.contents)
  }

  /// Prepares the end of the last file for the next record, and makes the log durable.
  ///
  /// Parts of a write whose beginning was lost may remain behind the end. If they were partly overwritten, they would
  /// look like damage at the next start, so they are removed. As etcd 3.4: pkg/fileutil, ZeroToEnd.
  private func settle() throws(DiskError) {
    try Self.removeTemporaryFiles(disk, in: directory)
    let size = try tail.file.size()
    try tail.file.truncate(to: offset)
    try reserveBlocks(max(size, options.segmentBytes))
    var work = WALWork()
    if offset == 0 {
      addHead()
      try write(&work)
    }
    if options.syncs { try rewriteEnd() }
    try sync(&work)
    if options.syncs { try disk.syncDirectory(directory) }
    end.current = WALEnd.Place(file: tail.name, offset: offset)
  }

  /// Writes the end of the log once more. After a failed sync Linux marks the pages as written: reads return them as
  /// if they were on disk, but no later sync writes them. The process stopped at that sync, so they are the last
  /// ones.
  private func rewriteEnd() throws(DiskError) {
    let end = offset
    var start = max(0, end - Limits.WAL.rewrittenBytes)
    var bytes = [UInt8](repeating: 0, count: min(end - start, Limits.WAL.bufferBytes))
    while start < end {
      let wanted = min(bytes.count, end - start)
      let count = try bytes.withUnsafeMutableBufferPointer { buffer throws(DiskError) in
        let space = UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(buffer)[..<wanted])
        let count = try tail.file.read(into: space, at: start)
        try tail.file.write(UnsafeRawBufferPointer(rebasing: space[..<count]), at: start)
        return count
      }
      if count == 0 { return }
      start += count
    }
  }

  /// Copies the file, if there is space, then truncates it behind its last good record.
  private static func repair(
    _ disk: any Disk, _ file: any DiskFile, end: Int
  ) throws(DiskError) -> String? {
    var brokenPath: String? = file.path + ".broken"
    do throws(DiskError) { try disk.write(file.readAll(), to: file.path + ".broken") } catch {
      guard error.isNoSpace else { throw error }
      try disk.remove(file.path + ".broken")
      brokenPath = nil
    }
    try file.truncate(to: end)
    try file.sync()
    return brokenPath
  }

  private static func lock(
    _ disk: any Disk, _ directory: String, _ names: [WALName]
  ) throws(WALError) -> [Segment] {
    var segments: [Segment] = []
    do throws(DiskError) {
      for name in names {
        let file = try disk.open(directory + "/" + name.text, .write)
        segments.append(Segment(name: name, file: file))
        try file.lock()
      }
    } catch {
      for segment in segments { segment.file.close() }
      throw .disk(error)
    }
    return segments
  }

  /// The files with the entries behind `index`, in order: from the newest that begins at or before it to the last. As
  /// etcd 3.4: wal/wal.go, selectWALFiles.
  static func fileNames(
    _ disk: any Disk, in directory: String, holding index: UInt64, log: Log
  ) throws(WALError) -> [WALName] {
    let names = try fileNames(disk, in: directory, log: log)
    guard let first = names.lastIndex(where: { $0.firstIndex <= index }) else {
      throw .fileNotFound(directory: directory)
    }
    let row = Array(names[first...])
    for (earlier, later) in zip(row, row.dropFirst()) where later.sequence != earlier.sequence &+ 1 {
      throw .fileNotFound(directory: directory)
    }
    return row
  }

  /// All files of the log, oldest first.
  static func fileNames(_ disk: any Disk, in directory: String, log: Log) throws(WALError) -> [WALName] {
    var names: [WALName] = []
    for text in try onDisk({ () throws(DiskError) in try disk.names(in: directory) }) {
      if let name = WALName(text) {
        names.append(name)
      } else if !text.hasSuffix(".tmp"), !text.hasSuffix(".broken"), !text.hasPrefix(HistoryFile.nameInWAL) {
        log(.warning, "ignored file \(text) in wal")
      }
    }
    return names
  }
}
