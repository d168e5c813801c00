import EtcdDisk
import EtcdPlatform
import EtcdWAL
import Glibc

/// A file that the member has open, and that the next start must find at its path.
///
/// Writes and fsyncs still succeed after a file was unlinked or mounted over, so only its path shows that the data would be lost.
struct FileInUse {
  let path: String
  let device: UInt64
  private let inode: UInt64

  /// Nil if there is no such file.
  init?(_ path: String) {
    guard let status = try? localDisk.value.status(of: path) else { return nil }
    self.path = path
    device = status.device
    inode = status.inode
  }

  /// Nil while the path leads to the same file.
  var fault: String? {
    if let found = FileInUse(path), found.device == device, found.inode == inode { return nil }
    return "\(path) was removed, replaced or mounted over while in use, so a restart would not find its data"
  }
}

/// Follows the newest file of the WAL. Used by the WAL's thread, because listing a directory can block on a disk that hangs.
final class WALFileCheck {
  private let directory: String
  private var newest: FileInUse?
  private(set) var fault: String?

  init(directory: String) {
    self.directory = directory
    advance()
  }

  /// Returns true if `fault` has changed.
  func review() -> Bool {
    // A later file alone does not make up for a lost one. Without a listing, a purged file cannot be told from a lost one.
    if fault == nil, !advance() { return false }
    let former: String? = exchange(&fault, with: newest?.fault)
    return former != fault
  }

  /// A start reads the WAL from the file that holds the snapshot's index, so the loss of an earlier file no longer matters.
  func snapshotSaved(index: UInt64) { if fault != nil { advance(through: index) } }

  /// Returns false if the directory exists but cannot be listed, as for lack of descriptors.
  @discardableResult
  private func advance(through index: UInt64 = .max) -> Bool {
    guard let names = try? localDisk.value.names(in: directory) else { return FileInUse(directory) == nil }
    // A name is SEQUENCE-FIRSTINDEX.wal.
    let name: String? = names.last { name in
      name.hasSuffix(".wal") && number(hex16: name.utf8.dropLast(4).suffix(16)).map { $0 <= index } == true
    }
    if let path = name.map({ directory + "/" + $0 }), path > newest?.path ?? "" {
      newest = FileInUse(path) ?? newest
    }
    return true
  }
}
