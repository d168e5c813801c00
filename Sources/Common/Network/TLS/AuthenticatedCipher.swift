import CEtcdOpenSSL
import EtcdBase

/// AES-256-GCM under one key. The caller must never seal two messages with the same nonce.
package final class AuthenticatedCipher {
  package static let keyBytes: Int = 32
  package static let nonceBytes: Int = 12
  /// A sealed message is this much longer than its plaintext.
  package static let tagBytes: Int = 16

  private let context: OpaquePointer
  private let key: Bytes

  package init(key: Bytes) {
    invariant(key.count == Self.keyBytes, "an AES-256 key has 32 bytes")
    guard let context = EVP_CIPHER_CTX_new() else { broken("no memory for a cipher") }
    self.context = context
    self.key = key
  }

  deinit { EVP_CIPHER_CTX_free(context) }

  /// Derives a key for one purpose from a uniformly random key, with HMAC-SHA-256.
  package static func derive(from key: Bytes, for purpose: Bytes) -> Bytes {
    var derived: Bytes = Bytes(repeating: 0, count: keyBytes)
    let result = HMAC(EVP_sha256(), key, Int32(key.count), purpose, purpose.count, &derived, nil)
    invariant(result != nil, "HMAC-SHA-256 is not available")
    return derived
  }

  /// Returns the ciphertext, followed by its tag.
  package func seal(_ plaintext: ArraySlice<UInt8>, nonce: Bytes) -> Bytes {
    var sealed: Bytes = transform(plaintext, nonce: nonce, encrypts: true)
    var tag: Bytes = Bytes(repeating: 0, count: Self.tagBytes)
    invariant(
      finish() && EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, Int32(tag.count), &tag) == 1,
      "AES-GCM failed")
    sealed += tag
    return sealed
  }

  /// Nil unless the message was sealed with this key and nonce, and is unchanged.
  package func open(_ sealed: ArraySlice<UInt8>, nonce: Bytes) -> Bytes? {
    guard sealed.count >= Self.tagBytes else { return nil }
    let plaintext: Bytes = transform(sealed.dropLast(Self.tagBytes), nonce: nonce, encrypts: false)
    var tag: Bytes = Bytes(sealed.suffix(Self.tagBytes))
    defer { ERR_clear_error() }
    guard EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, Int32(tag.count), &tag) == 1, finish() else {
      return nil
    }
    return plaintext
  }

  private func transform(_ input: ArraySlice<UInt8>, nonce: Bytes, encrypts: Bool) -> Bytes {
    invariant(nonce.count == Self.nonceBytes, "a GCM nonce has 12 bytes")
    invariant(
      EVP_CipherInit_ex(context, EVP_aes_256_gcm(), nil, key, nonce, encrypts ? 1 : 0) == 1,
      "AES-GCM is not available")
    if input.isEmpty { return [] }
    return Bytes(unsafeUninitializedCapacity: input.count + Self.tagBytes) { output, count in
      var written: Int32 = 0
      let result: Int32 = input.withUnsafeBufferPointer {
        EVP_CipherUpdate(context, output.baseAddress, &written, $0.baseAddress, Int32($0.count))
      }
      invariant(result == 1 && written == input.count, "AES-GCM failed")
      count = Int(written)
    }
  }

  /// GCM is a stream cipher, so no bytes are left to write.
  private func finish() -> Bool {
    var (rest, written): (Bytes, Int32) = (Bytes(repeating: 0, count: Self.tagBytes), 0)
    return EVP_CipherFinal_ex(context, &rest, &written) == 1
  }
}
