import CEtcdOpenSSL
import EtcdBase

/// An incremental SHA-256.
package struct Digest256: ~Copyable {
  package static let length = 32
  private let context: OpaquePointer

  package init() {
    guard let context = EVP_MD_CTX_new(), EVP_DigestInit_ex(context, EVP_sha256(), nil) == 1 else {
      broken("SHA-256 is not available")
    }
    self.context = context
  }

  deinit { EVP_MD_CTX_free(context) }

  package func update(_ bytes: UnsafeRawBufferPointer) {
    invariant(EVP_DigestUpdate(context, bytes.baseAddress, bytes.count) == 1, "SHA-256 failed")
  }

  /// Call once, at the end.
  package func finish() -> Bytes {
    Bytes(unsafeUninitializedCapacity: Self.length) { buffer, count in
      invariant(EVP_DigestFinal_ex(context, buffer.baseAddress, nil) == 1, "SHA-256 failed")
      count = Self.length
    }
  }

  package func update(_ bytes: ByteSpan) { update(bytes.pointer) }
  package static func of(_ bytes: ByteSpan) -> Bytes { of(bytes.pointer) }

  package static func of(_ bytes: UnsafeRawBufferPointer) -> Bytes {
    let digest = Digest256()
    digest.update(bytes)
    return digest.finish()
  }
}

/// The checksum that object stores want, not a protection. Nil where OpenSSL is set to refuse MD5.
package func md5(of bytes: Bytes) -> Bytes? {
  var digest: Bytes = Bytes(repeating: 0, count: 16)
  defer { ERR_clear_error() }
  return EVP_Digest(bytes, bytes.count, &digest, nil, EVP_md5(), nil) == 1 ? digest : nil
}
