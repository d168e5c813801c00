import CEtcdOpenSSL

/// A certificate and how long it is valid, for reports.
package struct CertificateValidity: Hashable, Sendable {
  /// `CN=server,O=etcd`
  package var subject: String
  /// Seconds since 1970.
  package var start: Int64
  package var end: Int64
  package var file: String

  init(_ certificate: ParsedCertificate, file: String) {
    subject = certificate.subjectText
    start = certificate.notBefore
    end = certificate.notAfter
    self.file = file
  }
}

extension TLSContext {
  /// Our own certificate, as the next session shows it. Nil without one.
  package func ownValidity() -> CertificateValidity? {
    reloadIfChanged()
    return own.map { CertificateValidity($0, file: settings.certFile) }
  }

  /// The trusted authority whose end matters: the issuer of our own certificate, else the one that lasts longest. A file may also hold
  /// old authorities, which no longer matter. Nil if the system's are trusted.
  package func authorityValidity() -> CertificateValidity? {
    reloadIfChanged()
    guard case .file(let all) = currentlyTrusted else { return nil }
    let issuers = own.flatMap { all[$0.issuer] } ?? all.values.flatMap { $0 }
    return issuers.max { $0.notAfter < $1.notAfter }
      .map { CertificateValidity($0, file: settings.trustedCAFile) }
  }
}
