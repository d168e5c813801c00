import EtcdBase
import EtcdDisk
import EtcdWire
import Glibc

/// Starting, preparing, releasing and purging files.
extension WAL {
  /// Ends the last file and starts the next. The old one is truncated to its length and synced. The new one gets its
  /// head under a temporary name, is synced and then renamed, so that a file with a proper name always has a complete
  /// head. As etcd 3.4: wal/wal.go, cut.
  func cut(_ work: inout WALWork) throws(DiskError) {
    try tail.file.truncate(to: offset)
    try sync(&work)

    guard let file = spare else { broken("a log is cut before its next file was made") }
    (spare, nextSpareAttempt, endsFile) = (nil, 0, false)
    let name = WALName(sequence: tail.name.sequence + 1, firstIndex: lastIndex + 1)
    segments.append(Segment(name: name, file: file))
    offset = 0
    addHead()
    try write(&work)
    try sync(&work)
    try disk.rename(file.path, to: path(name.text))
    file.path = path(name.text)
    if options.syncs {
      let (disk, directory) = (disk, directory)
      try timed(&work) { () throws(DiskError) in try disk.syncDirectory(directory) }
    }
    options.log(.info, "segmented wal file \(path(name.text)) is created")
  }

  /// Every file begins with the chained checksum, the metadata and the state, so that it can be read by itself.
  func addHead() {
    encoder.addChecksum()
    encoder.add(.metadata, bytes: metadata)
    if !state.isEmpty { encoder.add(.state, state) }
  }

  /// Prepares the next file in advance. Call it when the disk is idle: allocating blocks can take milliseconds that a
  /// cut would otherwise wait for. If it fails, the cut tries again.
  package func prepareNextFile() {
    if spare != nil || isBroken || offset < nextSpareAttempt { return }
    do { try makeSpare() } catch {
      // Log it once for each file, however often it is tried.
      if nextSpareAttempt == 0 {
        options.log(.warning, "failed to allocate space when creating new wal file (\(error))")
      }
      nextSpareAttempt = offset + Limits.WAL.spareRetryBytes
    }
  }

  /// True if these entries surely fit into the present file, and the next one is prepared.
  func hasSpaceAtOnce(for entries: [Entry]) -> Bool {
    let bytes = entries.reduce(0) { $0 + $1.encodedSize + WALEncoder.frameOverhead }
    return spare != nil && bytes < Limits.WAL.atOnceBytes
      && offset + 2 * Limits.WAL.atOnceBytes < options.segmentBytes
  }

  /// Frees the disk space of the prepared next file for other writes. False if there is no such file.
  package func giveUpNextFile() -> Bool {
    if spare == nil { return false }
    discardSpare()
    nextSpareAttempt = offset + Limits.WAL.spareRetryBytes
    return true
  }

  /// True if the log's remaining space should be kept for deletions: there is no next file, this one is nearly full,
  /// and so is the disk. Checks the disk only if the first two are true.
  package func isShortOfSpace(wasShort: Bool) -> Bool {
    let reserve = Limits.Store.diskReserveBytes
    if spare != nil || offset + Int(reserve) < options.segmentBytes { return false }
    guard let free = try? disk.freeBytes(at: directory) else { return false }
    return free < (wasShort ? 2 * reserve : reserve)
  }

  func hasNextFile() throws(DiskError) -> Bool {
    if spare != nil { return true }
    do throws(DiskError) { try makeSpare() } catch {
      if error.isNoSpace { return false }
      throw error
    }
    return true
  }

  /// Leaves space for the store, which may be on the same disk.
  private func makeSpare() throws(DiskError) {
    let path = self.path("\(sparesMade % 2).tmp")
    let free = (try? disk.freeBytes(at: directory)) ?? .max
    if free < Int64(options.segmentBytes) + Limits.Store.diskReserveBytes {
      throw DiskError(.preallocate, path, code: ENOSPC)
    }
    let file = try disk.open(path, .create)
    do throws(DiskError) {
      try file.lock()
      // A crash may have left a file with this name, and a shorter head would not cover its old one.
      try file.truncate(to: 0)
      try file.preallocate(to: options.segmentBytes)
    } catch {
      try? disk.remove(path)
      file.close()
      throw error
    }
    sparesMade += 1
    self.spare = file
  }

  func discardSpare() {
    guard let file = spare else { return }
    try? disk.remove(file.path)
    file.close()
    spare = nil
  }

  /// Releases the files that lie completely before `index`, so that they may be purged. The one that may hold `index`
  /// is kept. As etcd 3.4: wal/wal.go, ReleaseLockTo.
  package func releaseFiles(before index: UInt64) {
    let firstKept = segments.lastIndex { $0.name.firstIndex < index } ?? 0
    for segment in segments[..<firstKept] { segment.file.close() }
    segments.removeFirst(firstKept)
  }

  /// Removes the oldest files beyond `keep`, up to the first locked one. Returns their paths. Any thread may call it,
  /// since it relies on the locks only. As etcd 3.4: pkg/fileutil/purge.go.
  package static func purge(
    _ disk: any Disk, directory: String, keep: Int, log: Log = .silent
  ) throws(WALError) -> [String] {
    let files = try onDisk { () throws(DiskError) in try purgeFiles(disk, directory, suffix: ".wal", keep: keep)
    }
    for file in files { log(.info, "purged file \(file) successfully") }
    return files
  }
}

/// Removes the files with `suffix` that sort first, until `keep` are left or one is locked.
///
/// Syncs the directory afterwards, so that no later crash brings back some of them.
func purgeFiles(
  _ disk: any Disk, _ directory: String, suffix: String, keep: Int
) throws(DiskError) -> [String] {
  let names = try disk.names(in: directory).filter { $0.hasSuffix(suffix) }
  var removed: [String] = []
  for name in names.dropLast(keep) {
    let path = directory + "/" + name
    let file = try disk.open(path, .write)
    defer { file.close() }
    do throws(DiskError) { try file.lock() } catch {
      if error.isLocked { break }
      throw error
    }
    try disk.remove(path)
    removed.append(path)
  }
  if !removed.isEmpty { try disk.syncDirectory(directory) }
  return removed
}
