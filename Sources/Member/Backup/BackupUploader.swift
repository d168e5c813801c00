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

/// Copies a member's entries and snapshots to the target, and reads each file back. Blocks its thread.
package final class BackupUploader {
  private let target: any BackupTarget
  /// Between two snapshots.
  private let interval: TimeSpan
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
    _ target: any BackupTarget, interval: TimeSpan, _ disk: any Disk, spool: String, folder: String, log: Log,
    stop: AtomicFlag
  ) {
    self.target = target
    self.interval = interval
    self.disk = disk
    self.spool = spool
    self.folder = folder
    self.log = log
    self.stop = stop
  }

  /// The chain that it writes; nil until the target has answered.
  package var path: String? { chain?.path }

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
    bytes += try target.writeChecked("\(folder)/\(file.name)", stop: stop) { () throws(BackupError) in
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
    progress.needsSnapshot = chain.needsSnapshot(now: now, interval: interval)
    return progress
  }

  // MARK: Snapshots

  /// Writes a snapshot.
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
      bytes += try target.writeChecked("\(chain.path)/\(file.name)", stop: stop) { () throws(BackupError) in
        if isAtEnd { return nil }
        do throws(BoltError) {
          if let piece = try writer.nextChunk(bytes: Limits.Backup.pieceBytes) { return piece }
        } catch { throw BackupError("the store cannot be read: \(error)") }
        isAtEnd = true
        return writer.digest()
      }
      chain.add(file)
      // Files were merged or removed since the last snapshot.
      let kept: BackupChain = try listed().first { $0.path == chain.path } ?? chain
      self.chain = kept
      return progress(kept, now: now)
    } catch {
      self.chain = nil
      throw error
    }
  }

  // MARK: The target

  private func listed() throws(BackupError) -> [BackupChain] {
    BackupChain.chains(of: try target.scan(folder).map(\.path))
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

  private func onDisk<Value>(_ body: @autoclosure () throws(DiskError) -> Value) throws(BackupError) -> Value {
    do throws(DiskError) { return try body() } catch { throw BackupError("\(error)") }
  }
}
