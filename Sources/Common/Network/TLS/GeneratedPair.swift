import CEtcdOpenSSL
import EtcdBase

/// A key and a certificate for it, in OpenSSL's memory.
final class GeneratedPair {
  let certificate: OpaquePointer
  let key: OpaquePointer

  /// Starts a certificate with a random serial number and `O=etcd`, which still lacks its dates and signature. Takes ownership of the key.
  init(key: OpaquePointer?) throws(TLSError) {
    guard let key, let certificate = X509_new() else { throw .queued("cannot generate ECDSA key") }
    self.certificate = certificate
    self.key = key
    X509_set_version(certificate, 2)
    let serial: OpaquePointer? = BN_new()
    defer { BN_free(serial) }
    BN_rand(serial, 127, -1, 0)
    BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate))
    try addToSubject(NID_organizationName, "etcd")
    guard X509_set_pubkey(certificate, key) == 1 else { throw .queued("cannot use the key") }
  }

  /// A new key and a self-signed certificate.
  ///
  /// - Parameter hosts: the names and addresses for the certificate's alternative names.
  convenience init(curve: String, hosts: [String], forClientsToo: Bool, validSeconds: Int) throws(TLSError) {
    try self.init(key: Self.makeKey(curve))
    X509_gmtime_adj(X509_getm_notBefore(certificate), 0)
    X509_gmtime_adj(X509_getm_notAfter(certificate), validSeconds)
    addExtension(NID_basic_constraints, "critical,CA:FALSE")
    addExtension(NID_key_usage, "critical,digitalSignature,keyEncipherment")
    addExtension(NID_ext_key_usage, forClientsToo ? "serverAuth,clientAuth" : "serverAuth")
    addHosts(hosts)
    try sign(by: self)
  }

  deinit {
    X509_free(certificate)
    EVP_PKEY_free(key)
  }

  var certificatePEM: Bytes { pem { PEM_write_bio_X509($0, certificate) } }
  /// `EC PRIVATE KEY`, as Go writes it.
  var keyPEM: Bytes { pem { PEM_write_bio_PrivateKey_traditional($0, key, nil, nil, 0, nil, nil) } }

  private func pem(_ write: (OpaquePointer) -> Int32) -> Bytes {
    writtenBytes { invariant(write($0) == 1, "OpenSSL could not write PEM") }
  }

  static func makeKey(_ curve: String) -> OpaquePointer? {
    guard let context = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, nil) else { return nil }
    defer { EVP_PKEY_CTX_free(context) }
    var key: OpaquePointer?
    guard EVP_PKEY_keygen_init(context) == 1, EVP_PKEY_CTX_set_group_name(context, curve) == 1,
      EVP_PKEY_generate(context, &key) == 1
    else { return nil }
    return key
  }

  /// An explicit string type turns off OpenSSL's limit of 64 characters, which the names of users do not have.
  func addToSubject(_ id: Int32, _ text: String, type: Int32 = V_ASN1_UTF8STRING) throws(TLSError) {
    let subject: OpaquePointer? = X509_get_subject_name(certificate)
    guard
      X509_NAME_add_entry_by_NID(subject, id, type, text.bytes, Int32(clamping: text.utf8.count), -1, 0) == 1
    else { throw .queued("cannot name the certificate's subject") }
  }

  /// - Parameter seconds: since 1970.
  func setValidity(_ seconds: Range<Int64>) throws(TLSError) {
    guard ASN1_TIME_set(X509_getm_notBefore(certificate), Int(seconds.lowerBound)) != nil,
      ASN1_TIME_set(X509_getm_notAfter(certificate), Int(seconds.upperBound)) != nil
    else { throw .queued("cannot set the certificate's dates") }
  }

  func addHosts(_ hosts: [String]) {
    // OpenSSL would read a comma as the start of another entry. No valid host has one.
    let names: [String] = hosts.filter { !$0.isEmpty && !$0.contains(",") }.map { host in
      (isAddressLiteral(host) ? "IP:" : "DNS:") + host
    }
    if !names.isEmpty { addExtension(NID_subject_alt_name, names.joined(separator: ",")) }
  }

  func addExtension(_ id: Int32, _ value: String, issuer: GeneratedPair? = nil) {
    var context: X509V3_CTX = X509V3_CTX()
    X509V3_set_ctx(&context, (issuer ?? self).certificate, certificate, nil, nil, 0)
    guard let made = X509V3_EXT_conf_nid(nil, &context, id, value) else { return ERR_clear_error() }
    X509_add_ext(certificate, made, -1)
    X509_EXTENSION_free(made)
  }

  func sign(by issuer: GeneratedPair, digest: OpaquePointer? = EVP_sha512()) throws(TLSError) {
    X509_set_issuer_name(certificate, X509_get_subject_name(issuer.certificate))
    guard X509_sign(certificate, issuer.key, digest) > 0 else { throw .queued("cannot sign") }
  }
}

func isAddressLiteral(_ text: String) -> Bool {
  guard let address = a2i_IPADDRESS(text) else {
    ERR_clear_error()
    return false
  }
  ASN1_OCTET_STRING_free(address)
  return true
}
