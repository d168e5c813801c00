import CEtcdOpenSSL
import EtcdBase
import EtcdPlatform
import Synchronization

/// The two certificate authorities that follow from one join secret. Every holder of the secret makes its own copies, which have the same
/// names and keys.
///
/// The derivation and the names are a stored format, because issued files depend on them. ARCHITECTURE.md specifies them.
package struct SecretAuthorities: Sendable {
  package enum Kind: String, CaseIterable, Sendable { case peer, client }

  /// From 1970 to the end of 9999, which RFC 5280 defines as "no expiration date".
  static let forever: Range<Int64> = 0..<253_402_300_799

  private let seed: Bytes

  /// Takes about 30 ms, so use `secretAuthorities`.
  package init(secret: Bytes) {
    let salt: Bytes = "etcd-swift secret 1".bytes
    var seed: Bytes = Bytes(repeating: 0, count: 32)
    let result: Int32 = PKCS5_PBKDF2_HMAC(
      secret.map { CChar(truncatingIfNeeded: $0) }, Int32(secret.count), salt, Int32(salt.count), 100_000,
      EVP_sha256(), Int32(seed.count), &seed)
    invariant(result == 1, "PBKDF2 is not available")
    self.seed = seed
  }

  package func keyID(of kind: Kind) throws(TLSError) -> Bytes { try authority(kind).keyID }

  func authority(_ kind: Kind) throws(TLSError) -> GeneratedPair {
    let pair: GeneratedPair = try GeneratedPair(key: key(of: kind))
    try pair.addToSubject(NID_commonName, kind.namePrefix + hex(pair.keyID.prefix(8)))
    try pair.setValidity(Self.forever)
    pair.addExtension(NID_basic_constraints, "critical,CA:TRUE,pathlen:0")
    pair.addExtension(NID_key_usage, "critical,keyCertSign")
    pair.addExtension(NID_subject_key_identifier, hex(pair.keyID))
    try pair.sign(by: pair, digest: EVP_sha256())
    return pair
  }

  /// A SEC 1 key with only the scalar and the curve's name. OpenSSL computes the public point.
  private func key(of kind: Kind) -> OpaquePointer? {
    let head: Bytes = [0x30, 0x31, 0x02, 0x01, 0x01, 0x04, 0x20]
    let p256: Bytes = [0xA0, 0x0A, 0x06, 0x08, 0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07]
    return (head + scalar(of: kind) + p256).withUnsafeBufferPointer { buffer in
      var next: UnsafePointer<UInt8>? = buffer.baseAddress
      return d2i_PrivateKey(EVP_PKEY_EC, nil, &next, buffer.count)
    }
  }

  func scalar(of kind: Kind) -> Bytes {
    let label: Bytes = "\(kind.rawValue) ca".bytes
    var wide: Bytes = Bytes(repeating: 0, count: 64)
    let hashed = HMAC(EVP_sha512(), seed, Int32(seed.count), label, label.count, &wide, nil)
    var orderLessOne: OpaquePointer?
    BN_hex2bn(&orderLessOne, "FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632550")
    let number: OpaquePointer? = BN_bin2bn(wide, Int32(wide.count), nil)
    let remainder: OpaquePointer? = BN_new()
    let context: OpaquePointer? = BN_CTX_new()
    defer {
      for owned in [orderLessOne, number, remainder] { BN_clear_free(owned) }
      BN_CTX_free(context)
    }
    var scalar: Bytes = Bytes(repeating: 0, count: 32)
    invariant(
      hashed != nil && BN_nnmod(remainder, number, orderLessOne, context) == 1 && BN_add_word(remainder, 1) == 1
        && BN_bn2binpad(remainder, &scalar, 32) == 32, "OpenSSL could not derive a key")
    return scalar
  }
}

/// Derives the CAs of a secret, and remembers the last two results: those of the own secret and of the trusted one. The simulator replaces it.
package let secretAuthorities: PerProcess<(_ secret: Bytes) -> SecretAuthorities> = PerProcess {
  let derived: Mutex<[(secret: Bytes, authorities: SecretAuthorities)]> = Mutex([])
  return { secret in
    derived.withLock { known in
      if let found = known.first(where: { $0.secret == secret }) { return found.authorities }
      let authorities = SecretAuthorities(secret: secret)
      known = known.suffix(1) + [(secret, authorities)]
      return authorities
    }
  }
}

extension SecretAuthorities.Kind {
  fileprivate var namePrefix: String { "etcd \(rawValue) CA " }

  /// Nil unless the certificate names a CA of some secret as its issuer. That proves nothing before the certificate is verified.
  init?(issuerOf certificate: OpaquePointer) {
    let issuer: OpaquePointer? = X509_get_issuer_name(certificate)
    let name: String = PeerCertificate.attribute(NID_commonName, of: issuer)
    guard let kind = Self.allCases.first(where: { name.hasPrefix($0.namePrefix) }) else { return nil }
    let digits = name.utf8.dropFirst(kind.namePrefix.utf8.count)
    guard digits.count == 16, digits.allSatisfy({ hexValue($0) != nil }),
      PeerCertificate.attribute(NID_organizationName, of: issuer) == "etcd"
    else { return nil }
    self = kind
  }
}

extension GeneratedPair {
  /// The first 20 bytes of the SHA-256 of the public key.
  var keyID: Bytes {
    var digest: Bytes = Bytes(repeating: 0, count: 32)
    invariant(X509_pubkey_digest(certificate, EVP_sha256(), &digest, nil) == 1, "SHA-256 is not available")
    return Bytes(digest.prefix(20))
  }
}
