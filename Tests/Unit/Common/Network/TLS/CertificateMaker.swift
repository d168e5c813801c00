import CEtcdOpenSSL

@testable import EtcdTLS

/// Turns generated pairs into authorities and the certificates that they sign.
struct CertificateMaker {
  var commonName = ""
  var hosts: [String] = []
  var isClient = false
  var isAuthority = false
  var validSeconds = 3600
  /// Nil for a random one.
  var serial: UInt64?

  func make(issuer: GeneratedPair? = nil) throws -> GeneratedPair {
    let pair = try GeneratedPair(
      curve: "P-256", hosts: hosts, forClientsToo: isClient, validSeconds: validSeconds)
    let certificate = pair.certificate
    if !commonName.isEmpty {
      X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8, commonName, -1, -1, 0)
    }
    if let serial { ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial) }
    if isAuthority {
      while X509_get_ext_count(certificate) > 0 { X509_EXTENSION_free(X509_delete_ext(certificate, 0)) }
      pair.addExtension(NID_basic_constraints, "critical,CA:TRUE")
      pair.addExtension(NID_key_usage, "critical,keyCertSign,cRLSign")
    }
    try pair.sign(by: issuer ?? pair)
    return pair
  }
}
