import CEtcdOpenSSL
import EtcdBase

/// An Ed25519 key pair, as in RFC 8032. The same seed always gives the same key and the same signatures.
package struct SigningKey: Sendable {
  private let seed: Bytes
  /// 32 bytes.
  package let publicKey: Bytes

  /// Nil unless the seed has 32 bytes and OpenSSL offers Ed25519.
  package init?(seed: Bytes) {
    defer { ERR_clear_error() }
    guard let key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nil, seed, seed.count) else { return nil }
    defer { EVP_PKEY_free(key) }
    var publicKey: Bytes = Bytes(repeating: 0, count: 32)
    var count: Int = publicKey.count
    guard EVP_PKEY_get_raw_public_key(key, &publicKey, &count) == 1 else { return nil }
    self.seed = seed
    self.publicKey = publicKey
  }

  /// Returns 64 bytes.
  package func signature(of message: Bytes) -> Bytes {
    var signature: Bytes = Bytes(repeating: 0, count: 64)
    var count: Int = signature.count
    let isSigned: Bool = Self.use(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nil, seed, seed.count)) {
      context, key in
      EVP_DigestSignInit(context, nil, nil, nil, key) == 1
        && EVP_DigestSign(context, &signature, &count, message, message.count) == 1
    }
    invariant(isSigned, "Ed25519 failed")
    return signature
  }

  /// False also for a malformed key or signature.
  package static func verifies(_ signature: Bytes, of message: Bytes, publicKey: Bytes) -> Bool {
    use(EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nil, publicKey, publicKey.count)) { context, key in
      EVP_DigestVerifyInit(context, nil, nil, nil, key) == 1
        && EVP_DigestVerify(context, signature, signature.count, message, message.count) == 1
    }
  }

  /// Runs `work` with a new context, then frees the context and the key. False without a key.
  private static func use(_ key: OpaquePointer?, _ work: (OpaquePointer, OpaquePointer) -> Bool) -> Bool {
    defer {
      EVP_PKEY_free(key)
      ERR_clear_error()
    }
    guard let key, let context = EVP_MD_CTX_new() else { return false }
    defer { EVP_MD_CTX_free(context) }
    return work(context, key)
  }
}
