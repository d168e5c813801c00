import EtcdBase
import EtcdDisk
import EtcdPlatform

/// Reads backups while their members still write, merge and remove files.
package final class BackupReader {
  /// A file was removed after it was listed, because it is older than `--backup-retention`.
  package struct Expired: Error, CustomStringConvertible {
    package var description: String
  }

  private let target: any BackupTarget
  private let disk: any Disk = localDisk.value
  /// The chain in which a file was missing, as listed then.
  private var relisted: BackupChain?
  /// The merged file that `fetch` returned last.
  private var replacement: (folder: String, file: BackupFile)?

  package init(_ target: any BackupTarget) { self.target = target }

  var location: String { target.text }

  /// Copies a file to the local disk, or the merged file that has replaced it. Returns which, or nil if the caller already got it as
  /// part of the last one. Call it for the files of a chain in their order.
  ///
  /// - Parameter received: gets the bytes so far. If it throws, the copy ends with a `BackupError` of the same text.
  package func fetch(
    _ file: BackupFile, in folder: String, to local: String, _ received: (Int64) throws -> Void = { _ in }
  ) throws -> BackupFile? {
    if let replacement, replacement.folder == folder, replacement.file.contains(file) { return nil }
    let found: BackupFile = try copy(file, in: folder, to: local, received)
    if found != file { replacement = (folder, found) }
    return found
  }

  func copy(
    _ file: BackupFile, in folder: String, to local: String, _ received: (Int64) throws -> Void = { _ in }
  ) throws -> BackupFile {
    do { try target.copy("\(folder)/\(file.name)", to: local, on: disk, received) } catch {
      // The file is there, so another listing would explain nothing.
      guard (error as? BackupError)?.kind == .other else { throw error }
      if relisted?.path != folder || relisted?.files.contains(file) == true {
        guard let paths: [String] = try? target.list(folder).map(\.path) else { throw error }
        relisted = BackupChain.chains(of: paths).first { $0.path == folder } ?? BackupChain(path: folder, [])
      }
      if let whole: BackupFile = relisted?.entries.first(where: { $0 != file && $0.contains(file) }) {
        return try copy(whole, in: folder, to: local, received)
      }
      // Retention removes the oldest files. One behind a snapshot that is still there is lost.
      guard let relisted, !relisted.files.contains(file),
        relisted.snapshots.allSatisfy({ $0.last >= file.last })
      else { throw error }
      throw Expired(description: "\(target.text)/\(folder)/\(file.name) has just been removed: it was too old")
    }
    return file
  }
}
