import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform

/// Where backups are kept: a directory or a bucket. Calls block their thread. Paths are relative to the target, with `/` between
/// their parts. The callbacks of `write` and `read` may make further calls to the same target.
package protocol BackupTarget: AnyObject {
  /// For log lines and errors.
  var text: String { get }
  /// All files below a folder. An empty folder name lists everything. A missing folder has no files. Files that are written or removed
  /// meanwhile may be left out.
  func scan(_ folder: String) throws(BackupError) -> [BackupObject]
  /// Writes a file as a whole: it appears once it is complete and durable, or not at all. `next` returns the content in pieces, and nil
  /// at its end.
  func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError)
  /// Passes the content on in pieces, as the target has it and not as a cache remembers it.
  func read(_ path: String, _ receive: (ByteSpan) throws(BackupError) -> Void) throws(BackupError)
  func remove(_ path: String) throws(BackupError)
  /// Removes what interrupted writes have left in a folder, as far as the target permits. A write that is under way there fails.
  func discardUnfinished(in folder: String)
}

extension BackupTarget {
  /// As `scan`, for a reader that runs beside the members. A scan during a merge may miss both the merged file and its parts, which would
  /// look like a gap. The next scan has the merged file.
  package func list(_ folder: String) throws(BackupError) -> [BackupObject] {
    Array(Dictionary(try (scan(folder) + scan(folder)).map { ($0.path, $0) }) { $1 }.values)
  }

  /// Writes a file and compares what the target returns.
  ///
  /// - Parameter betweenPieces: called before each piece that is written or read back.
  func writeChecked(
    _ path: String, stop: AtomicFlag, betweenPieces: () -> Void = {}, _ next: () throws(BackupError) -> Bytes?
  ) throws(BackupError) -> WrittenFile {
    let written: Digest256 = Digest256()
    var count: UInt64 = 0
    try write(path) { () throws(BackupError) in
      if stop.isRaised { throw .stopped }
      betweenPieces()
      guard let piece: Bytes = try next() else { return nil }
      piece.withSpan { written.update($0) }
      count += UInt64(piece.count)
      return piece
    }
    let found: Digest256 = Digest256()
    do throws(BackupError) {
      try read(path) { piece throws(BackupError) in
        if stop.isRaised { throw .stopped }
        betweenPieces()
        found.update(piece)
      }
      let digest: Bytes = written.finish()
      if digest == found.finish() { return WrittenFile(bytes: count, digest: digest) }
    } catch { if error.kind == .other { throw error } }
    let outcome: String = (try? remove(path)) == nil ? "cannot be removed" : "is removed again"
    throw BackupError("\(text)/\(path) was not what had been written, and \(outcome)")
  }

  /// Copies a file to the local disk. `received` gets the bytes so far. An error of the local disk is a `DiskError`.
  func copy(_ path: String, to local: String, on disk: any Disk, _ received: (Int64) throws -> Void = { _ in })
    throws
  {
    let copy: any DiskFile = try disk.open(local, .create)
    defer { copy.close() }
    try copy.truncate(to: 0)
    var offset: Int = 0
    var localFailure: DiskError?
    do throws(BackupError) {
      try read(path) { piece throws(BackupError) in
        do {
          try copy.write(piece, at: offset)
          offset += piece.count
          try received(Int64(offset))
        } catch {
          localFailure = error as? DiskError
          throw BackupError("\(error)")
        }
      }
    } catch { throw localFailure ?? error }
  }
}

package struct BackupObject: Hashable, Sendable {
  package var path: String
  package var bytes: Int64
  /// Changes when the file is written again: its ETag, or the time of its last change. Empty if the target does not tell.
  var version: String = ""
}

/// The size and the SHA-256 of a file's content, before any encryption.
struct WrittenFile {
  var bytes: UInt64
  var digest: Bytes
}
