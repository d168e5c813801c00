import CEtcdOpenSSL
import EtcdBase

/// A certificate chain and its private key, from two PEM files. As Go: crypto/tls, X509KeyPair. The first certificate is our own.
/// The others are sent with it unchecked.
final class KeyPair {
  let chain: [ParsedCertificate]
  private let key: OpaquePointer

  /// - Parameter isStrict: refuse a truncated certificate file, whose chain would lack an intermediate CA.
  init(_ settings: TLSSettings, isStrict: Bool = false) throws(TLSError) {
    let certFile: String = settings.certFile
    let keyFile: String = settings.keyFile
    let text: Bytes =
      if let material = settings.material { material.certificatePEM } else { try readFile(certFile) }
    let certificates = PEMFile(text)
    if isStrict, certificates.isTruncated { throw .truncated(file: certFile) }
    let keys = if let material = settings.material { material.keyPEM } else { try readFile(keyFile) }
    chain = try Self.chain(certificates.blocks, certFile)
    key = try Self.key(PEMBlock.all(in: keys), keyFile)
    // All properties are set: if this throws, `deinit` frees the key.
    guard X509_check_private_key(chain[0].pointer, key) == 1 else {
      ERR_clear_error()
      let isSameType = EVP_PKEY_get_base_id(X509_get0_pubkey(chain[0].pointer)) == EVP_PKEY_get_base_id(key)
      throw TLSError(
        isSameType
          ? "tls: private key does not match public key"
          : "tls: private key type does not match public key type",
        file: keyFile, explanation: "it is not the key of the certificate in \(certFile)")
    }
  }

  deinit { EVP_PKEY_free(key) }

  /// Uses this pair in all new sessions of `context`.
  func install(in context: OpaquePointer) throws(TLSError) {
    guard SSL_CTX_use_certificate(context, chain[0].pointer) == 1, SSL_CTX_use_PrivateKey(context, key) == 1
    else {
      throw .queued("tls: unsupported key")
    }
    let sharesReference = 1
    for certificate in chain.dropFirst() {
      let pointer = UnsafeMutableRawPointer(certificate.pointer)
      guard SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, sharesReference, pointer) == 1 else {
        throw .queued("tls: unsupported certificate")
      }
    }
  }

  private static func chain(_ blocks: [PEMBlock], _ file: String) throws(TLSError) -> [ParsedCertificate] {
    var found: [ParsedCertificate] = []
    for block in blocks where block.label == "CERTIFICATE" {
      do throws(TLSError) { found.append(try ParsedCertificate(der: block.bytes)) } catch {
        throw TLSError(error.reason, file: file)
      }
    }
    if !found.isEmpty { return found }
    if blocks.isEmpty { throw TLSError("tls: failed to find any PEM data in certificate input", file: file) }
    if blocks.contains(where: \.isPrivateKey) {
      throw TLSError(
        "tls: failed to find certificate PEM data in certificate input, but did find a private key; "
          + "PEM inputs may have been switched", file: file)
    }
    throw TLSError(
      "tls: failed to find \"CERTIFICATE\" PEM block in certificate input after skipping PEM blocks of the following "
        + "types: [\(blocks.map(\.label).joined(separator: " "))]", file: file)
  }

  private static func key(_ blocks: [PEMBlock], _ file: String) throws(TLSError) -> OpaquePointer {
    guard let block = blocks.first(where: \.isPrivateKey) else {
      if blocks.isEmpty { throw TLSError("tls: failed to find any PEM data in key input", file: file) }
      if blocks.contains(where: { $0.label == "CERTIFICATE" }) {
        throw TLSError("tls: found a certificate rather than a key in the PEM for the private key", file: file)
      }
      throw TLSError(
        "tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key input after skipping PEM blocks of the "
          + "following types: [\(blocks.map(\.label).joined(separator: " "))]", file: file)
    }
    if block.isEncrypted {
      throw TLSError(
        "tls: failed to parse private key", file: file,
        explanation: "it is encrypted, and nobody can be asked for the password; write it without one: "
          + "openssl pkey -in \(shellQuoted(file)) -out NEW_FILE")
    }
    let key = block.bytes.withUnsafeBufferPointer { buffer in
      var next = buffer.baseAddress
      return d2i_AutoPrivateKey(nil, &next, buffer.count)
    }
    ERR_clear_error()
    guard let key else { throw TLSError("tls: failed to parse private key", file: file) }
    return key
  }
}

extension PEMBlock {
  fileprivate var isPrivateKey: Bool { label == "PRIVATE KEY" || label.hasSuffix(" PRIVATE KEY") }
}

extension TLSSettings {
  /// The common name in `certFile`; nil if the key pair cannot be read.
  package var commonName: String? {
    guard let pair = try? KeyPair(self) else { return nil }
    return withExtendedLifetime(pair) { PeerCertificate(pair.chain[0].pointer).commonName }
  }

  /// What the own certificate says, if the client CA of a join secret has issued it. Nil also if the key pair cannot be read.
  package var issuedCertificate: IssuedCertificate? {
    guard let pair = try? KeyPair(self) else { return nil }
    return withExtendedLifetime(pair) { IssuedCertificate(pair.chain[0].pointer) }
  }
}
