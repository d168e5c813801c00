import Base
import Platform
import Storage

/// How the backups of a member stand after a step.
package struct BackupProgress: Hashable, Sendable {
  /// Everything up to this entry can be restored from the target.
  package var last: UInt64 = 0
  package var through = BackupTime(milliseconds: 0)
  /// Written since the start.
  package var bytes: UInt64 = 0
  package var needsSnapshot = false
  package init() {}
}

/// Copies a member's entries and snapshots to the target, reads each file back, and removes those that are too old. Blocks its thread.
package final class BackupUploader {
  package struct Options: Sendable {
    /// Between two snapshots.
    package var interval: TimeSpan
    /// How long every moment can be restored. Zero: for ever.
    package var retention: TimeSpan
    package init(interval: TimeSpan, retention: TimeSpan) {
      self.interval = interval
      self.retention = retention
    }
  }

  private let target: any BackupTarget
  private let options: Options
  private let disk: any Disk
  /// Where the closed files of `BackupSpool` are.
  private let spool: String
  /// `CLUSTER/MEMBER` in the target.
  private let folder: String
  private let log: Log
  private let stop: AtomicFlag
  /// What the target has. Nil: it has to be listed, at the start and after a failure.
  private var chain: BackupChain?
  private var copiedThrough: UInt64 = 0
  private var bytes: UInt64 = 0

  /// - Parameters:
  ///   - spool: the directory of a `BackupSpool`.
  ///   - folder: of `BackupChain.folder`.
  ///   - stop: ends a transfer that is under way.
  package init(
    _ target: any BackupTarget, _ options: Options, _ disk: any Disk, spool: String, folder: String, log: Log,
    stop: AtomicFlag
  ) {
    self.target = target
    self.options = options
    self.disk = disk
    self.spool = spool
    self.folder = folder
    self.log = log
    self.stop = stop
  }

  // MARK: Entries

  /// Copies all closed files of the spool that the target does not have.
  package func copyEntries(now: BackupTime) throws(BackupError) -> BackupProgress {
    do throws(BackupError) {
      var chain = try knownChain(now: now)
      let waiting = try onDisk(BackupSpool.closed(disk, in: spool))
      for file in waiting {
        if file.last > copiedThrough {
          try copy(file, to: chain.path)
          copiedThrough = file.last
          chain.add(file)
          self.chain = chain
        }
        // The newest one stays: the next start of the member continues behind it.
        if file != waiting.last { try onDisk(disk.remove(spool + "/" + file.name)) }
      }
      return progress(chain, now: now)
    } catch {
      self.chain = nil
      throw error
    }
  }

  private func copy(_ file: BackupFile, to folder: String) throws(BackupError) {
    let source = try onDisk(disk.open(spool + "/" + file.name, .read))
    defer { source.close() }
    var offset = 0
    try save("\(folder)/\(file.name)") { () throws(BackupError) in
      var piece = Bytes(repeating: 0, count: Limits.Backup.pieceBytes)
      let count = try piece.withUnsafeMutableBufferPointer { buffer throws(BackupError) in
        try onDisk(source.read(into: UnsafeMutableRawBufferPointer(buffer), at: offset))
      }
      offset += count
      piece.removeSubrange(count...)
      return piece.isEmpty ? nil : piece
    }
  }

  private func progress(_ chain: BackupChain, now: BackupTime) -> BackupProgress {
    let snapshot = chain.snapshots.last
    let end = snapshot.flatMap { chain.continuation(of: $0.last).last } ?? snapshot
    var progress = BackupProgress()
    if let end { (progress.last, progress.through) = (end.last, end.through) }
    progress.bytes = bytes
    progress.needsSnapshot = chain.needsSnapshot(now: now, interval: options.interval)
    return progress
  }

  // MARK: Snapshots

  /// Writes a snapshot, then removes what is no longer needed.
  ///
  /// - Parameters:
  ///   - file: its index is that of `view`.
  ///   - v2: with the members of the cluster, which the entries behind the snapshot need.
  package func save(
    _ file: BackupFile, _ view: any FrozenView, v2: V2TreeCopy, now: BackupTime
  ) throws(BackupError) -> BackupProgress {
    do throws(BackupError) {
      var chain = try knownChain(now: now)
      let writer = SnapshotWriter(ExportSource(view, v2: v2))
      var isAtEnd = false
      try save("\(chain.path)/\(file.name)") { () throws(BackupError) in
        if isAtEnd { return nil }
        do throws(BoltError) {
          if let piece = try writer.nextChunk(bytes: Limits.Backup.pieceBytes) { return piece }
        } catch { throw BackupError("the store cannot be read: \(error)") }
        isAtEnd = true
        return writer.digest()
      }
      chain.add(file)
      let kept = try tidied(chain.path, now: now) ?? chain
      self.chain = kept
      return progress(kept, now: now)
    } catch {
      self.chain = nil
      throw error
    }
  }

  /// Removes what no kept moment needs. Returns this chain as the target has it: others may have removed files, too.
  private func tidied(_ own: String, now: BackupTime) throws(BackupError) -> BackupChain? {
    var kept: BackupChain?
    let oldest = options.retention > .zero ? now - options.retention : BackupTime(milliseconds: .min)
    for var chain in try listed() {
      let isOwn = chain.path == own
      // The others are of earlier data directories of this member. Other members have folders of their own.
      let isOver = !isOwn && chain.through ?? now < oldest
      let unneeded = isOver ? chain.files : isOwn ? chain.unneeded(since: oldest) : []
      for file in unneeded {
        if stop.isRaised { throw BackupError("the member stops") }
        try target.remove("\(chain.path)/\(file.name)")
      }
      chain.remove(Set(unneeded))
      if !unneeded.isEmpty {
        log(.info, "removed \(unneeded.count) old files of backups from \(target.text)/\(chain.path)")
      }
      if isOwn { kept = chain }
    }
    return kept
  }

  // MARK: The target

  private func listed() throws(BackupError) -> [BackupChain] {
    BackupChain.chains(of: try target.list(folder).map(\.path))
  }

  private func knownChain(now: BackupTime) throws(BackupError) -> BackupChain {
    if let chain { return chain }
    let path = "\(folder)/\(try chosenName())"
    var found = try listed().first { $0.path == path } ?? BackupChain(path: path, [])
    let newest = try onDisk(BackupSpool.closed(disk, in: spool).last)
    let copied = found.entries.last?.last ?? 0
    if copied > newest?.last ?? 0 {
      // The data directory was put back from an older copy, and its log continues differently from here.
      let name = now.name
      try onDisk(disk.open("\(spool)/\(Self.renamePrefix)\(name)", .create).close())
      log(
        .warning,
        "the backups have entries that this data directory does not have; they continue in \(folder)/\(name)")
      found = BackupChain(path: "\(folder)/\(name)", [])
    }
    copiedThrough = found.entries.last?.last ?? 0
    chain = found
    return found
  }

  private static let renamePrefix = "continued-in-"

  /// The chain's folder bears the name of the spool's, unless another one was needed.
  private func chosenName() throws(BackupError) -> String {
    let names = try onDisk(disk.names(in: spool))
    let renamed = names.last { $0.hasPrefix(Self.renamePrefix) }
    return renamed.map { String($0.dropFirst(Self.renamePrefix.count)) } ?? lastPart(of: spool)
  }

  /// Writes a file and compares what the target returns.
  private func save(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    let written = Digest256()
    var count = 0
    try target.write(path) { () throws(BackupError) in
      if stop.isRaised { throw BackupError("the member stops") }
      guard let piece = try next() else { return nil }
      piece.withUnsafeBytes { written.update($0) }
      count += piece.count
      return piece
    }
    let found = Digest256()
    try target.read(path) { piece throws(BackupError) in
      if stop.isRaised { throw BackupError("the member stops") }
      found.update(piece)
    }
    guard written.finish() == found.finish() else {
      try target.remove(path)
      throw BackupError("\(target.text)/\(path) was not what had been written, and is removed again")
    }
    bytes += UInt64(count)
  }

  private func onDisk<Value>(_ body: @autoclosure () throws(DiskError) -> Value) throws(BackupError) -> Value {
    do throws(DiskError) { return try body() } catch { throw BackupError("\(error)") }
  }
}
