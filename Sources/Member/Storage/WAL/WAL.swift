import EtcdBase
import EtcdDisk
import EtcdWire

// WAL: the write-ahead log and the Raft snapshot files (`SnapStore`), both in the formats of Go etcd.
//
// It repairs a torn write at the end of the log, but never other damage. It never continues after a failed write or sync, because the
// content of the disk is then unknown until the next start.
//
// It is part of the unsafe core. Invariants: a record points into the buffer of its reader, and is valid until the next read. Lengths
// from a file are checked before they are used. Other modules get copies.

/// Options of a log.
package struct WALOptions {
  /// The write that reaches this size ends the file.
  package var segmentBytes = Limits.WAL.segmentBytes
  /// False with `--unsafe-no-fsync`: a power failure may then lose acknowledged writes.
  package var syncs = true
  /// From time to time a write that follows an fsync begins with a checksum record, which Go etcd reads as it does at the head of a file.
  /// Such a record behind a hole proves that the hole was durable, and is no torn write.
  package var marksSyncs: Bool = false
  package var log = Log.silent
  /// The clock that times syncs. The log has no clock of its own.
  package var now: () -> Instant = { Instant(nanoseconds: 0) }
  package init() {}
}

/// The disk operations of one call, for metrics and the warning about slow disks.
package struct WALWork: Sendable, Equatable {
  package var bytes = 0
  package var writes = 0
  package var syncs = 0
  /// Total time of all writes.
  package var writeTime = TimeSpan.zero
  /// Total time of all syncs, and of the slowest.
  package var syncTime = TimeSpan.zero
  package var slowestSync = TimeSpan.zero
  /// A direct write also counts toward the next sync. Otherwise the fsync latency, on which operators alert, would hide a slow disk.
  fileprivate var directWriteTime: TimeSpan = .zero
  package init() {}
}

/// The write-ahead log: etcd's own files and records, so that Go's etcd and this one read each other's.
///
/// One turn is one write and one sync: all its records are first encoded into one buffer. Files have their blocks
/// allocated from the start, so that a sync need not update metadata. The log belongs to the disk thread. Its results
/// may be sent to any thread.
///
/// After a write that failed for lack of space, the next call repeats it. After any other error the content of the
/// disk is unknown: every later call throws `unusable`, and the member must stop. As etcd 3.4: wal/wal.go.
package final class WAL {
  /// A locked file. Invariant: sequences rise by one, first indices never fall.
  struct Segment {
    var name: WALName
    var file: any DiskFile
  }

  let disk: any Disk
  package let directory: String
  let options: WALOptions
  package let metadata: Bytes

  /// The files that may still be needed, oldest first. The last one is written.
  var segments: [Segment]
  /// Offset of the next record in the last file.
  var offset: Int
  /// The same for other threads.
  package let end: WALEnd
  /// Bytes written since the last record of an fsync: see `WALOptions.marksSyncs`.
  private var unmarkedBytes: Int = 0
  /// Everything that was written is durable.
  private var isSynced: Bool = false
  var encoder: WALEncoder
  /// The last encoded state. A new file begins with it.
  private(set) var state: HardState
  /// Index of the last encoded entry, or of a snapshot ahead of it. It names the next file.
  package private(set) var lastIndex: UInt64
  /// The snapshot from which a start would read this log: the last one that was recorded, or the one at which it was opened.
  var snapshotIndex: UInt64 = 0
  /// True if the encoded records that are not written yet change entries, term or vote.
  private var mustSync = false
  var isBroken = false
  /// The next `flush` begins a new file, although this one is not full.
  var endsFile: Bool = false
  /// The next file, prepared in advance, and the number of files prepared so far. The names `0.tmp` and `1.tmp`
  /// alternate.
  var spare: (any DiskFile)?
  var sparesMade = 0
  /// After a failure for lack of space, the next file is tried again at this offset.
  var nextSpareAttempt = 0

  init(
    disk: any Disk, directory: String, options: WALOptions, metadata: Bytes, segments: [Segment], offset: Int,
    checksum: UInt32, state: HardState, lastIndex: UInt64
  ) {
    self.disk = disk
    self.directory = directory
    self.options = options
    self.metadata = metadata
    self.segments = segments
    self.offset = offset
    self.state = state
    self.lastIndex = lastIndex
    encoder = WALEncoder(checksum: checksum)
    end = WALEnd(WALEnd.Place(file: segments[segments.count - 1].name, offset: offset))
  }

  deinit { releaseFiles() }

  /// Appends entries, then the state if it is not empty. Syncs if there are entries, if term or vote changed, or if
  /// `mustSync` is set. A changed commit index alone is written but not synced.
  ///
  /// Throws before anything is written if a record would be too large to be read back.
  package func append(
    _ entries: [Entry], state: HardState? = nil, mustSync: Bool = false
  ) throws(WALError) -> WALWork {
    try add(entries, state: state)
    return try flush(mustSync: mustSync)
  }

  /// Encodes a turn without writing it. One `flush` may make several turns durable.
  package func add(_ entries: [Entry], state newState: HardState? = nil) throws(WALError) {
    if isBroken { throw .unusable }
    var total = 0
    for entry in entries {
      let bytes = entry.encodedSize + WALEncoder.frameOverhead
      if bytes >= Limits.WAL.recordBytes { throw .recordTooLarge(bytes: bytes) }
      total += bytes
    }
    // The margin is for a checksum record and the state.
    encoder.reserve(total + 4 * WALEncoder.frameOverhead)
    if options.marksSyncs, isSynced, unmarkedBytes >= Limits.Scrub.syncMarkBytes, encoder.count == 0,
      !entries.isEmpty
    {
      encoder.addChecksum()
      unmarkedBytes = 0
    }
    for entry in entries {
      encoder.add(.entry, entry)
      lastIndex = entry.index
    }
    if !entries.isEmpty { mustSync = true }
    if let newState, !newState.isEmpty {
      if newState.term != state.term || newState.vote != state.vote { mustSync = true }
      state = newState
      encoder.add(.state, newState)
    }
  }

  /// Writes the encoded records, and syncs if their type requires it or `mustSync` is set. Starts a new file if this
  /// one is full. Without space for another file, this one continues to grow.
  ///
  /// If the disk is full (`WALError.isNoSpace`), nothing is lost: the next call writes the same again.
  package func flush(mustSync asked: Bool = false) throws(WALError) -> WALWork {
    if isBroken { throw .unusable }
    var work = WALWork()
    do throws(DiskError) { try write(&work) } catch {
      // Nothing was synced, so the next write simply replaces the part that was written.
      isBroken = !error.isNoSpace
      throw .disk(error)
    }
    do throws(DiskError) {
      if offset >= options.segmentBytes || endsFile, try hasNextFile() {
        try cut(&work)
      } else if mustSync || asked {
        try sync(&work)
      }
    } catch {
      isBroken = true
      throw .disk(error)
    }
    mustSync = false
    end.current = WALEnd.Place(file: tail.name, offset: offset)
    return work
  }

  /// Records that a snapshot file is durable, and makes the record durable. Save the file first: the next start fails
  /// if the log names a missing snapshot.
  package func saveSnapshot(_ snapshot: WALSnapshot) throws(WALError) -> WALWork {
    if isBroken { throw .unusable }
    add(snapshot)
    return try flush(mustSync: true)
  }

  /// Adds the same record. The next `flush` with `mustSync` makes it durable.
  package func add(_ snapshot: WALSnapshot) {
    encoder.add(.snapshot, snapshot)
    lastIndex = max(lastIndex, snapshot.index)
    snapshotIndex = max(snapshotIndex, snapshot.index)
  }

  /// Writes and syncs the remaining records, then closes all files.
  package func close() throws(WALError) {
    defer { releaseFiles() }
    if !isBroken { _ = try flush(mustSync: true) }
    isBroken = true
  }

  private func releaseFiles() {
    for segment in segments { segment.file.close() }
    segments = []
    discardSpare()
  }

  /// Writes all encoded records in one call.
  func write(_ work: inout WALWork) throws(DiskError) {
    if encoder.count == 0 { return }
    let start = options.now()
    var isDirect = false
    if options.syncs {
      isDirect = try tail.file.append(encoder.framed, at: offset)
    } else {
      try tail.file.write(encoder.framed, at: offset)
    }
    let took = options.now() - start
    work.writeTime = work.writeTime + took
    if isDirect { work.directWriteTime = took }
    offset += encoder.count
    unmarkedBytes += encoder.count
    isSynced = false
    work.bytes += encoder.count
    work.writes += 1
    encoder.clear()
  }

  func sync(_ work: inout WALWork) throws(DiskError) {
    guard options.syncs else { return }
    let file = tail.file
    try timed(&work) { () throws(DiskError) in try file.syncData() }
    isSynced = true
  }

  /// Runs a sync of any kind and measures it.
  func timed(_ work: inout WALWork, _ sync: () throws(DiskError) -> Void) throws(DiskError) {
    let start = options.now()
    try sync()
    let took = options.now() - start + exchange(&work.directWriteTime, with: .zero)
    work.syncs += 1
    work.syncTime = work.syncTime + took
    work.slowestSync = max(work.slowestSync, took)
  }

  var tail: Segment {
    guard let last = segments.last else { broken("a log without a file") }
    return last
  }

  func path(_ name: String) -> String { directory + "/" + name }
}

extension HardState {
  /// As etcd 3.4: raft/node.go, IsEmptyHardState.
  var isEmpty: Bool { term == 0 && vote == 0 && commit == 0 }
}
