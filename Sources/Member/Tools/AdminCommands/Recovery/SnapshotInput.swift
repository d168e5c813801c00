import EtcdBase
import EtcdCLI
import EtcdDisk
import EtcdPlatform
import EtcdStoreFiles
import Glibc

/// The snapshot that `etcdctl cluster restore` uploads.
enum SnapshotInput {
  case file(any DiskFile)
  /// It can be read only once, so only the member checks it.
  case pipe(Int32)

  /// - Parameter path: `-` for the standard input.
  init(path: String) throws(Failure) {
    var status = stat()
    if path == "-" || stat(path, &status) == 0 && status.st_mode & S_IFMT != S_IFREG {
      let descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
      guard descriptor >= 0 else { throw Failure(.error, "open \(path): \(systemText(errno))") }
      self = .pipe(descriptor)
      return
    }
    do { self = .file(try localDisk.value.open(path, .read)) } catch {
      throw Failure(.error, "open \(path): \(systemText(error.code))")
    }
  }

  /// A bad file should show before a long upload.
  func check() throws(Failure) {
    guard case .file(let file) = self else { return }
    do { try SnapshotFile(path: file.path).checkDigest() } catch {
      throw Failure(.error, "the snapshot cannot be restored: \(error)")
    }
  }

  /// The next part, which is empty at the end.
  func read(at offset: Int) throws(Failure) -> Bytes {
    switch self {
    case .pipe(let descriptor):
      let (part, error) = BlockingIO.read(from: descriptor, limit: Limits.Join.uploadPartBytes)
      if let error { throw Failure(.error, "cannot read the snapshot: \(systemText(error))") }
      return part
    case .file(let file):
      return try Failure.describing { try file.read(count: Limits.Join.uploadPartBytes, at: offset) }
    }
  }
}
