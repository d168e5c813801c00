import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform

/// How the backups of a member stand after a step.
package struct BackupProgress: Equatable, Sendable {
  /// Everything up to this entry can be restored from the target.
  package var last: UInt64 = 0
  package var through = BackupTime(milliseconds: 0)
  /// Written since the start.
  package var bytes: UInt64 = 0
  package var needsSnapshot = false
  /// The target was listed in this step.
  package var isChecked: Bool = false
  /// Something is wrong although the step has succeeded: files were lost, or the key file cannot be read.
  package var problem: BackupError?
  /// The ID of the key that encrypts the files. Nil without encryption.
  package var key: String?
  /// With encryption: the folders of this cluster that still hold unencrypted backups.
  package var unencryptedFolders: [String] = []
  package init() {}
}

/// Copies a member's entries and snapshots to the target, and reads each file back. Blocks its thread.
///
/// A folder holds one timeline from one data directory, under one key. When one of them changes, the backups continue in a new folder.
package final class BackupUploader {
  let target: any BackupTarget
  /// Between two snapshots.
  let interval: TimeSpan
  let disk: any Disk
  /// Where the closed files of `BackupSpool` are.
  let spool: String
  /// `CLUSTER/MEMBER` in the target.
  private let folder: String
  let log: Log
  let stop: AtomicFlag
  /// What the target has. Nil: it has to be listed, at the start and after a failure.
  var chain: BackupChain?
  var copiedThrough: UInt64 = 0
  var checks: Checks = Checks()
  /// Nil without encryption.
  let keys: BackupKeyFile?
  /// The last entry that an earlier process wrote to the spool.
  private let inherited: UInt64
  /// Nil while it is unknown.
  package var history: History? { didSet { if history != oldValue { chain = nil } } }
  /// Called often while a snapshot is written or read. It may call `add` and `passBetweenPieces`, but not from inside the latter.
  var betweenPieces: () -> Void = {}
  /// The path of the snapshot that is being saved. It does not count as a backup until it has been read back.
  private var unverifiedSnapshot: String?
  private let backoff: (snapshots: UploadBackoff, entries: UploadBackoff) = (
    UploadBackoff(upTo: Limits.Backup.snapshotRetryTime), UploadBackoff(upTo: Limits.Backup.entriesRetryTime)
  )

  /// - Parameters:
  ///   - spool: the directory of a `BackupSpool`.
  ///   - folder: of `BackupChain.folder`.
  ///   - inherited: `BackupSpool.last` when the spool was opened.
  ///   - keys: those with which `target` was opened.
  ///   - stop: ends a transfer that is under way.
  package init(
    _ target: any BackupTarget, interval: TimeSpan, _ disk: any Disk, spool: String, folder: String,
    inherited: UInt64 = 0, keys: BackupKeyFile? = nil, log: Log, stop: AtomicFlag
  ) {
    self.inherited = inherited
    self.keys = keys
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
          let written: WrittenFile = try copy(file, to: chain.path)
          audit(of: chain.path).wrote(file, written, now: now)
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

  private func copy(_ file: BackupFile, to folder: String) throws(BackupError) -> WrittenFile {
    let source = try onDisk(disk.open(spool + "/" + file.name, .read))
    defer { source.close() }
    func upload() throws(BackupError) -> WrittenFile { try write(source, to: "\(folder)/\(file.name)") }
    // A small file costs little more than any other request that would test the target.
    return try onDisk(source.size()) > Limits.Backup.pieceBytes ? backoff.entries.attempt(upload) : upload()
  }

  private func write(_ source: any DiskFile, to path: String) throws(BackupError) -> WrittenFile {
    var offset = 0
    let written: WrittenFile = try target.writeChecked(path, stop: stop) {
      () throws(BackupError) in
      let piece: Bytes = try onDisk(source.read(count: Limits.Backup.pieceBytes, at: offset))
      offset += piece.count
      return piece.isEmpty ? nil : piece
    }
    checks.writtenBytes += written.bytes
    return written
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
      let folder: String = try knownChain(now: now).path
      let written: WrittenFile = try backoff.snapshots.attempt { () throws(BackupError) in
        try write(SnapshotWriter(ExportSource(view, v2: v2, history: history)), to: "\(folder)/\(file.name)")
      }
      checks.writtenBytes += written.bytes
      // If the backups have moved to another folder meanwhile, that folder still needs a snapshot.
      if try knownChain(now: now).path == folder {
        audit(of: folder).wrote(file, written, now: now)
        chain?.add(file)
        checks.isSnapshotOwed = false
      }
      // Files were merged or removed since the last snapshot.
      try check(now: now)
      var progress: BackupProgress = progress(try knownChain(now: now), now: now)
      (progress.isChecked, progress.problem) = (true, checks.loss.take())
      return progress
    } catch {
      self.chain = nil
      throw error
    }
  }

  private func write(_ writer: SnapshotWriter, to path: String) throws(BackupError) -> WrittenFile {
    unverifiedSnapshot = path
    defer { unverifiedSnapshot = nil }
    let next: () throws(BoltError) -> ImagePiece? = writer.pieces(bytes: Limits.Backup.pieceBytes)
    return try target.writeChecked(path, stop: stop, betweenPieces: betweenPieces) { () throws(BackupError) in
      do throws(BoltError) {
        return switch try next() {
        case .counting?, .counted?: []
        case .bytes(let bytes)?, .digest(let bytes)?: bytes
        case nil: nil
        }
      } catch { throw BackupError("the store cannot be read: \(error)") }
    }
  }

  // MARK: The target

  func scan(_ folder: String) throws(BackupError) -> [BackupObject] {
    try target.scan(folder).filter { $0.path != unverifiedSnapshot }
  }

  private func listed() throws(BackupError) -> [BackupChain] {
    BackupChain.chains(of: try scan(folder).map(\.path))
  }

  func knownChain(now: BackupTime) throws(BackupError) -> BackupChain {
    if let chain { return chain }
    let name: String = try chosenName()
    let existing: BackupChain? = try listed().first { $0.path == "\(folder)/\(name)" }
    let isFirstListing: Bool = !exchange(&checks.hasListed, with: true)
    // The last process may have exited during an upload. Later, an unfinished file could be one that the cleaner is merging.
    if isFirstListing, let existing { target.discardUnfinished(in: existing.path) }
    var found: BackupChain = existing ?? BackupChain(path: "\(folder)/\(name)", [])
    let waiting: [BackupFile] = try onDisk(BackupSpool.closed(disk, in: spool))
    copiedThrough = found.entries.last?.last ?? 0
    if existing == nil, name == lastPart(of: spool) {
      found = try beginChain(name)
    } else if existing == nil, isFirstListing {
      // The member has a new name, or its folder expired while it was stopped. The old start time would suggest a clone.
      found = try beginChain(now.name)
    } else if !Self.continues(found, with: waiting) {
      // The data directory was put back from an older copy, and its log continues differently from here.
      (found, copiedThrough) = (try beginChain(now.name), 0)
      log(
        .warning,
        "the backups have entries that this data directory does not have; they continue in \(found.path)")
    } else if !isOfOwnTimeline(found) {
      if hasCurrentKey(found) { try finishParent(found, with: waiting) }
      found = try beginChain(now.name)
      log(
        .info,
        "the backups of the history \(history?.name ?? BackupTimeline.unknownName) begin in \(found.path)")
    } else if !hasCurrentKey(found) {
      // Both folders get the last file, which proves to a restore that the new one continues the old one.
      copiedThrough = max(copiedThrough, 1) - 1
      found = try beginChain(now.name)
      let manner: String = keys.map { "encrypted with the key \(hex($0.current.id))" } ?? "without encryption"
      log(keys == nil ? .warning : .info, "the backups continue \(manner) in \(found.path)")
    }
    if let history, found.labels.isEmpty {
      try BackupLabel.write(history, in: found.path, of: target, stop: stop)
      found.labels = [BackupLabel(history)]
    }
    chain = found
    return found
  }

  /// False if the newest entries in the target did not come from this spool.
  private static func continues(_ chain: BackupChain, with waiting: [BackupFile]) -> Bool {
    guard let end: BackupFile = chain.entries.last else { return true }
    guard let own: BackupFile = waiting.first(where: { $0.last >= end.last }) else { return false }
    return own.first > end.last || own.last == end.last && own.through == end.through
  }

  func hasCurrentKey(_ chain: BackupChain) -> Bool {
    chain.keyID == keys.map { hex($0.current.id) }
  }

  private func isOfOwnTimeline(_ chain: BackupChain) -> Bool {
    if !chain.labels.isEmpty { return chain.label != nil && chain.label == history.map(BackupLabel.init) }
    // The member wrote this chain before it had an identity. Only a forced start begins a timeline in a used data directory.
    guard let history, history.origin == .forced else { return true }
    return chain.files.allSatisfy { $0.through >= history.began }
  }

  /// After a forced start, gives the parent timeline the entries that the last process had not copied yet.
  private func finishParent(_ parent: BackupChain, with waiting: [BackupFile]) throws(BackupError) {
    guard let branch: History.Ancestor = history?.ancestors.first, branch.timeline == parent.label?.timeline
    else {
      return
    }
    for file in waiting
    where file.last > copiedThrough && file.last <= inherited && file.revision <= branch.revision {
      _ = try copy(file, to: parent.path)
      copiedThrough = file.last
    }
  }

  /// Chooses a folder that no other member has, even if one with the same flags starts in the same millisecond. The name is kept in the
  /// spool.
  private func beginChain(_ start: String) throws(BackupError) -> BackupChain {
    let name: String =
      "\(start)-\(hex16(System.random(in: 0...UInt64.max)).prefix(8))" + (keys?.current.folderSuffix ?? "")
    let earlier: [String] = try onDisk(disk.names(in: spool)).filter { $0.hasPrefix(Self.renamePrefix) }
    try onDisk(disk.open("\(spool)/\(Self.renamePrefix)\(name)", .create).close())
    for file in earlier { try onDisk(disk.remove("\(spool)/\(file)")) }
    try onDisk(disk.syncDirectory(spool))
    return BackupChain(path: "\(folder)/\(name)", [])
  }

  private static let renamePrefix = "continued-in-"

  /// The name that `beginChain` chose. A chain that an earlier release began has the name of the spool's folder.
  private func chosenName() throws(BackupError) -> String {
    let names = try onDisk(disk.names(in: spool))
    let renamed = names.last { $0.hasPrefix(Self.renamePrefix) }
    return renamed.map { String($0.dropFirst(Self.renamePrefix.count)) } ?? lastPart(of: spool)
  }

  private func onDisk<Value>(_ body: @autoclosure () throws(DiskError) -> Value) throws(BackupError) -> Value {
    do throws(DiskError) { return try body() } catch { throw BackupError("\(error)") }
  }
}
