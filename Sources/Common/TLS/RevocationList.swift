import Base
import COpenSSL
import Glibc
import Platform

/// The revoked serial numbers. As etcd 3.4: pkg/transport/listener_tls.go, checkCRL. Only serial numbers are compared: the list's
/// issuer, signature and dates are not checked.
final class RevocationList {
  private let list: OpaquePointer

  /// Reads PEM or DER.
  init(file: String) throws(TLSError) {
    let bytes = try readFile(file)
    let bio = BIO_new_mem_buf(bytes, Int32(bytes.count))
    defer { BIO_free(bio) }
    var found = PEM_read_bio_X509_CRL(bio, nil, nil, nil)
    if found == nil {
      ERR_clear_error()
      found = bytes.withUnsafeBufferPointer { buffer in
        var start = buffer.baseAddress
        return d2i_X509_CRL(nil, &start, buffer.count)
      }
    }
    guard let found else { throw .queued("not a revocation list", file: file) }
    list = found
  }

  deinit { X509_CRL_free(list) }

  func revokes(_ certificate: OpaquePointer) -> Bool {
    var entry: OpaquePointer?
    // OpenSSL only reads the serial number, though the C type allows writing.
    return X509_CRL_get0_by_serial(list, &entry, X509_get_serialNumber(certificate)) == 1
  }
}

/// Reads a file of at most `Limits.Input.certificateFileBytes`.
func readFile(_ path: String) throws(TLSError) -> Bytes {
  let (bytes, failure) = BlockingIO.read(file: path, limit: Limits.Input.certificateFileBytes + 1)
  if let failure { throw TLSError(failure) }
  if bytes.count > Limits.Input.certificateFileBytes { throw TLSError("file too large", file: path) }
  return bytes
}

/// Identifies a version of a file. Changes when the file is replaced or written.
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
    seconds = facts.st_mtim.tv_sec
    nanoseconds = facts.st_mtim.tv_nsec
  }
}
