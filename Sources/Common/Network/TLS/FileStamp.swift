import EtcdBase
import EtcdPlatform
import Glibc

/// Identifies a version of a file. Changes when the file is replaced or written.
///
/// It uses the inode's change time, because tools such as `cp -p` set the modification time.
struct FileStamp: Equatable {
  private var device: UInt = 0
  private var inode: UInt = 0
  private var size = 0
  private var seconds = 0
  private var nanoseconds = 0

  /// A missing file has the stamp of all zeros.
  init(_ path: String) {
    var facts = stat()
    guard stat(path, &facts) == 0 else { return }
    device = UInt(facts.st_dev)
    inode = UInt(facts.st_ino)
    size = Int(facts.st_size)
    seconds = facts.st_ctim.tv_sec
    nanoseconds = facts.st_ctim.tv_nsec
  }
}

/// Reads a file of at most `Limits.Input.certificateFileBytes`.
func readFile(_ path: String) throws(TLSError) -> Bytes {
  let (bytes, failure) = PipedFiles.read(path, limit: Limits.Input.certificateFileBytes + 1)
  if let failure { throw TLSError(failure) }
  if bytes.count > Limits.Input.certificateFileBytes { throw TLSError("file too large", file: path) }
  return bytes
}
