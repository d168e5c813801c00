import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL

/// Checks that a member's folder still has the files of its newest state: the newest snapshot and the entries behind it. Blocks its thread.
///
/// A target can be emptied, replaced or mounted over without any write failing. Reading everything each time would cost too much, so a
/// file is read only if this process has not written or read it, if the listing shows that it has changed, or after a day.
final class BackupAudit {
  /// What is known about a file that was intact.
  private struct Record {
    var digest: Bytes
    /// Its size in the target.
    var bytes: Int64
    /// `BackupObject.version`. Nil until a listing has shown the file.
    var version: String?
    var read: BackupTime
  }

  /// The path of the chain.
  let folder: String
  private let target: any BackupTarget
  private let disk: any Disk
  /// A file on the member's disk for one file of entries.
  private let scratch: String
  private let stop: AtomicFlag
  /// Called often while a snapshot is read. It may call `wrote`.
  private let betweenPieces: () -> Void
  private var records: [BackupFile: Record] = [:]
  /// Files that are listed but cannot be used. They are left in the target.
  private(set) var damaged: Set<BackupFile> = []
  /// The file that the last check could not read. One failure may be the network's, but a second one counts as damage.
  private var unreadable: BackupFile?

  init(
    _ folder: String, in target: any BackupTarget, _ disk: any Disk, spool: String, stop: AtomicFlag,
    betweenPieces: @escaping () -> Void
  ) {
    self.folder = folder
    self.target = target
    self.disk = disk
    scratch = spool + "/audit.part"
    self.stop = stop
    self.betweenPieces = betweenPieces
  }

  /// The file has just been written and read back.
  func wrote(_ file: BackupFile, _ written: WrittenFile, now: BackupTime) {
    if file.isSnapshot { records = records.filter { !$0.key.isSnapshot && $0.key.last > file.last } }
    damaged.remove(file)
    let bytes: UInt64 =
      BackupKey.id(ofFolder: folder) == nil ? written.bytes : EncryptedFile.size(of: written.bytes)
    records[file] = Record(digest: written.digest, bytes: Int64(bytes), read: now)
  }

  /// Compares a listing of the folder with what must be there. Returns what has been lost since the last call, in words.
  func inspect(_ chain: BackupChain, _ objects: [BackupObject], now: BackupTime) throws(BackupError) -> String?
  {
    let listed: Set<BackupFile> = Set(chain.files)
    let usable: BackupChain = chain.filter { !damaged.contains($0) }
    let base: UInt64 = usable.snapshots.last?.last ?? 0
    // Entries before the snapshot may have been merged or have expired.
    records = records.filter { $0.key.isSnapshot || $0.key.last > base }
    let missing: [BackupFile] = records.keys.filter { !listed.contains($0) }.sorted { $0.last < $1.last }
    damaged.formIntersection(listed)
    for file in missing { records[file] = nil }
    if let first: BackupFile = missing.first {
      return first.name + (missing.count == 1 ? " has" : " and \(missing.count - 1) more files have")
        + " disappeared"
    }
    let byPath: [String: BackupObject] = Dictionary(objects.map { ($0.path, $0) }) { $1 }
    let end = System.now + Limits.Backup.rereadBudget
    for file in usable.newestState {
      guard let object: BackupObject = byPath["\(folder)/\(file.name)"] else { continue }
      if isUnchanged(file, object, now: now) || System.now > end { continue }
      if let fault: String = try reread(file, object, now: now) {
        records[file] = nil
        damaged.insert(file)
        return "\(file.name) cannot be used: \(fault)"
      }
    }
    return nil
  }

  private func isUnchanged(_ file: BackupFile, _ object: BackupObject, now: BackupTime) -> Bool {
    guard let record: Record = records[file], record.bytes == object.bytes,
      record.version ?? object.version == object.version, now < record.read + Limits.Backup.rereadTime
    else { return false }
    records[file]?.version = object.version
    return true
  }

  /// Returns what is wrong with the file. Throws if that cannot be told yet.
  private func reread(_ file: BackupFile, _ object: BackupObject, now: BackupTime) throws(BackupError)
    -> String?
  {
    do throws(BackupError) {
      let digest: Bytes = try file.isSnapshot ? readSnapshot(object.path) : readEntries(file, object.path)
      unreadable = nil
      if records[file]?.digest ?? digest != digest { return "it is not the file that was written" }
      records[file] = Record(digest: digest, bytes: object.bytes, version: object.version, read: now)
      return nil
    } catch {
      if error.kind != .other { return error.description }
      if stop.isRaised || exchange(&unreadable, with: file) != file { throw error }
      return error.description
    }
  }

  /// Checks the SHA-256 at the end of a snapshot, without a copy on the disk. Returns that of the whole file.
  private func readSnapshot(_ path: String) throws(BackupError) -> Bytes {
    let image: Digest256 = Digest256()
    let whole: Digest256 = Digest256()
    var tail: Bytes = []
    try target.read(path) { piece throws(BackupError) in
      if stop.isRaised { throw .stopped }
      betweenPieces()
      whole.update(piece)
      tail += piece
      let count: Int = max(0, tail.count - Self.digestBytes)
      tail[..<count].withSpan { image.update($0) }
      tail.removeFirst(count)
    }
    guard image.finish() == tail else { throw BackupError("its SHA-256 does not match", kind: .damage) }
    return whole.finish()
  }

  private static let digestBytes: Int = 32

  /// Checks a file of entries, and returns its SHA-256.
  private func readEntries(_ file: BackupFile, _ path: String) throws(BackupError) -> Bytes {
    let whole: Digest256 = Digest256()
    defer { try? disk.remove(scratch) }
    do {
      let copy: any DiskFile = try disk.open(scratch, .create)
      defer { copy.close() }
      try copy.truncate(to: 0)
      var offset: Int = 0
      try target.read(path) { piece throws(BackupError) in
        if stop.isRaised { throw .stopped }
        whole.update(piece)
        do throws(DiskError) { try copy.write(piece, at: offset) } catch { throw BackupError("\(error)") }
        offset += piece.count
      }
      do { try file.checkLog(copy) } catch {
        throw BackupError((error as? WALError)?.fault ?? "\(error)", kind: .damage)
      }
    } catch { throw error as? BackupError ?? BackupError("\(error)") }
    return whole.finish()
  }
}
