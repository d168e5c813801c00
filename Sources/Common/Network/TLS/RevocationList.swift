import CEtcdOpenSSL
import EtcdBase

/// The certificate revocation lists (CRLs) of one file.
///
/// Serial numbers are unique only within one CA, so a certificate is checked against the lists of its own issuer. If the file has none,
/// its serial number is checked against all lists, as etcd does. Otherwise a certificate that etcd refuses would be admitted, such as
/// one of an intermediate CA that is listed by the root.
///
/// As etcd 3.4 (pkg/transport/listener_tls.go, checkCRL), signatures and dates of the lists are not checked: the operator provides
/// the file. etcd reads only the first list, and compares only serial numbers.
final class RevocationList {
  private var lists: [OpaquePointer] = []

  /// Reads PEM or DER. Throws if any list is unreadable, since skipping it would admit the certificates that it revokes.
  init(file: String) throws(TLSError) {
    let bytes: Bytes = try readFile(file)
    try readPEM(ByteOrderMark.decode(bytes), file)
    if lists.isEmpty { try readDER(bytes, file) }
  }

  deinit { for list in lists { X509_CRL_free(list) } }

  func revokes(_ certificate: OpaquePointer, byIssuerOnly: Bool) -> Bool {
    let own: [OpaquePointer] = lists.filter {
      X509_NAME_cmp(X509_CRL_get_issuer($0), X509_get_issuer_name(certificate)) == 0
    }
    var entry: OpaquePointer?
    // OpenSSL only reads the serial number, though the C type allows writing.
    return (own.isEmpty && !byIssuerOnly ? lists : own).contains {
      X509_CRL_get0_by_serial($0, &entry, X509_get_serialNumber(certificate)) == 1
    }
  }

  private func readPEM(_ bytes: Bytes, _ file: String) throws(TLSError) {
    ERR_clear_error()
    bytes.withUnsafeBytes { buffer in
      guard let bio = BIO_new_mem_buf(buffer.baseAddress, Int32(buffer.count)) else { return }
      defer { BIO_free(bio) }
      while let list = PEM_read_bio_X509_CRL(bio, nil, nil, nil) { lists.append(list) }
    }
    let isAtEnd: Bool = Int32(truncatingIfNeeded: ERR_peek_last_error() & 0x7FFFFF) == PEM_R_NO_START_LINE
    ERR_clear_error()
    if lists.isEmpty { return }
    if PEMFile(bytes).isTruncated { throw .truncated(file: file) }
    // OpenSSL takes a list with a damaged first line for text between the lists.
    let lastLine: Bytes = "-----END X509 CRL-----".bytes
    let expectedCount: Int = bytes.split(separator: UInt8(ascii: "\n")).count { $0.starts(with: lastLine) }
    guard isAtEnd, lists.count >= expectedCount else {
      throw TLSError("a revocation list is malformed", file: file)
    }
  }

  private func readDER(_ bytes: Bytes, _ file: String) throws(TLSError) {
    let sequenceTag: UInt8 = 0x30
    var rest: ArraySlice<UInt8> = bytes[...]
    repeat {
      let (list, length): (OpaquePointer?, Int) = rest.withUnsafeBufferPointer { buffer in
        guard let start = buffer.baseAddress else { return (nil, 0) }
        var next: UnsafePointer<UInt8>? = start
        let list: OpaquePointer? = d2i_X509_CRL(nil, &next, buffer.count)
        return (list, (next ?? start) - start)
      }
      guard let list else { throw .queued("not a revocation list", file: file) }
      lists.append(list)
      rest = rest.dropFirst(length).drop { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
    } while rest.first == sequenceTag
  }
}
