import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdStoreFiles
import Glibc

/// `member/before-bump.REVISION.db`: a snapshot file with the old revisions that `--force-new-cluster` has compacted. Only an operator
/// deletes it.
package struct PreBumpCopy {
  private static let prefix: String = "before-bump."
  private let disk: any Disk
  private let directory: DataDirectory
  let path: String

  init(_ disk: any Disk, _ directory: DataDirectory, revision: Int64) {
    self.disk = disk
    self.directory = directory
    path = "\(directory.member)/\(Self.prefix)\(revision).db"
  }

  package static func paths(_ disk: any Disk, _ directory: DataDirectory) -> [String] {
    let names = (try? disk.names(in: directory.member)) ?? []
    return names.filter { $0.hasPrefix(prefix) && $0.hasSuffix(".db") }.sorted().map {
      directory.member + "/" + $0
    }
  }

  /// Makes the file durable, unless an interrupted start has written it. Returns the reason if there is no room or the store is damaged.
  func save(_ source: any BoltSource, leavingFree reserveBytes: Int64) throws -> String? {
    let part = path + ".part"
    try disk.removeTree(part)
    if try !disk.exists(path) {
      if let obstacle = try write(source, to: part, leavingFree: reserveBytes) {
        try disk.removeTree(part)
        return obstacle
      }
      try disk.rename(part, to: path)
    }
    try disk.syncDirectory(directory.member)
    return nil
  }

  private func write(_ source: any BoltSource, to part: String, leavingFree reserveBytes: Int64) throws
    -> String?
  {
    let writer = SnapshotWriter(source)
    do throws(BoltError) { _ = try writer.count() } catch { return "the store is damaged: \(error)" }
    let noRoom = "the disk has no room for \(sizeText(writer.imageBytes)) in \(directory.member)"
    guard try disk.freeBytes(at: directory.member) - reserveBytes >= writer.imageBytes else { return noRoom }
    do throws(SnapshotError) { try writer.write(to: part, on: disk, withDigest: true) } catch {
      switch error {
      case .damaged(_, let reason): return "the store is damaged: \(reason)"
      case .failed(_, _, let code) where code == ENOSPC || code == EDQUOT: return noRoom
      default: throw error
      }
    }
    return nil
  }
}
