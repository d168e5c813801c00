import CEtcdOpenSSL
import EtcdBase

/// The certificates that we trust: those of a file, or the system's. Any thread may use them.
enum TrustedCertificates: Sendable {
  /// By subject. Each certificate is trusted by itself: a root, an intermediate or a leaf.
  case file([Bytes: [ParsedCertificate]])
  case system

  /// Reads a PEM file that holds only certificates. As etcd 3.4: pkg/tlsutil, NewCertPool.
  ///
  /// - Parameter isStrict: refuse a file with a truncated or malformed block. Go skips such blocks, but a running server would
  ///   then silently stop trusting a CA.
  init(file: String, isStrict: Bool = false) throws(TLSError) {
    try self.init(PEMFile(readFile(file)), file: file, isStrict: isStrict)
  }

  /// Those of the material or the CA file, or else the system's.
  init(_ settings: TLSSettings) throws(TLSError) {
    if let material = settings.material {
      try self.init(PEMFile(material.trustedPEM), file: "", isStrict: true)
    } else if settings.trustedCAFile.isEmpty {
      self = .system
    } else {
      try self.init(file: settings.trustedCAFile)
    }
  }

  private init(_ content: PEMFile, file: String, isStrict: Bool) throws(TLSError) {
    if isStrict, content.isTruncated { throw .truncated(file: file) }
    if isStrict, content.hasMalformedBlock { throw TLSError("a PEM block is malformed", file: file) }
    var found: [Bytes: [ParsedCertificate]] = [:]
    for block in content.blocks {
      do throws(TLSError) {
        let certificate = try ParsedCertificate(der: block.bytes)
        found[certificate.subject, default: []].append(certificate)
      } catch {
        throw TLSError(
          error.reason, file: file,
          explanation: "its part \(goQuoted(block.label)) is not a certificate that can be read")
      }
    }
    if found.isEmpty { throw TLSError("no certificate found", file: file) }
    self = .file(found)
  }

  /// The certificates in the file.
  var all: [ParsedCertificate] {
    guard case .file(let bySubject) = self else { return [] }
    return Array(bySubject.values.joined())
  }

  /// The subjects of the certificates in the file, sorted.
  var subjects: [String] { all.map(\.subjectText).sorted() }

  func contains(_ certificate: ParsedCertificate) -> Bool {
    guard case .file(let all) = self else { return false }
    return all[certificate.subject]?.contains(where: certificate.isSame) == true
  }

  /// A chain from `leaf` to a certificate in the file, whatever the dates and extended key usages; nil if there is none.
  func chain(from leaf: ParsedCertificate, through intermediates: [ParsedCertificate]) -> [ParsedCertificate]? {
    guard case .file(let all) = self else { return nil }
    var verifier = ChainVerifier(for: nil, sent: intermediates, now: nil) {
      all[$1 ? $0.issuer : $0.subject] ?? []
    }
    return try? verifier.verify(leaf) { _ in }
  }

  /// The trusted certificates that may have signed `certificate` (`isIssuer`), or that have the same subject.
  func find(_ certificate: ParsedCertificate, isIssuer: Bool, _ store: OpaquePointer) -> [ParsedCertificate] {
    if case .file(let all) = self { return all[isIssuer ? certificate.issuer : certificate.subject] ?? [] }
    let name =
      isIssuer ? X509_get_issuer_name(certificate.pointer) : X509_get_subject_name(certificate.pointer)
    guard let stack = X509_STORE_CTX_get1_certs(store, name) else { return [] }
    defer { OPENSSL_sk_free(stack) }
    return elements(ofStack: stack).compactMap { try? ParsedCertificate(adopting: OpaquePointer($0)) }
  }

  /// Installs the trusted certificates in `context`. Servers also send their names to clients, which choose a certificate by
  /// them.
  func install(in context: OpaquePointer) {
    switch self {
    case .system:
      let system = SystemCertificates()
      // A build from source may use an OpenSSL that has its own place.
      if system.files.isEmpty { SSL_CTX_set_default_verify_paths(context) }
      for file in system.files { SSL_CTX_load_verify_file(context, file) }
      SSL_CTX_load_verify_dir(context, system.directories)
      ERR_clear_error()
    case .file(let all):
      for certificate in all.values.joined() { SSL_CTX_add_client_CA(context, certificate.pointer) }
    }
  }
}
