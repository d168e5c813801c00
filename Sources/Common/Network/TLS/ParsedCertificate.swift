import CEtcdOpenSSL
import EtcdBase
import Glibc

/// A certificate with the fields that its verification needs, parsed as strictly as Go's crypto/x509 does.
///
/// Immutable after `init`, so any thread may use it.
final class ParsedCertificate: @unchecked Sendable {
  // `@unchecked` is safe: OpenSSL counts references atomically, and we only read the certificate.
  let pointer: OpaquePointer
  /// Subject and issuer in DER. As in Go, issuers are found by comparing these bytes. OpenSSL compares their meaning.
  let subject: Bytes
  let issuer: Bytes
  /// Seconds since 1970.
  let notBefore: Int64
  let notAfter: Int64
  /// Names and serial number.
  let names: PeerCertificate
  let constraints: BasicConstraints?
  /// The key usage allows signing certificates, or is missing.
  let mayCertify: Bool
  /// The extended key usages; nil without that extension.
  let purposes: [Purpose]?
  /// Limits the names in certificates that this authority signs.
  let nameConstraints: NameConstraints?
  /// The certificate has a critical extension that we do not support.
  let hasUnknownCriticalExtension: Bool

  struct BasicConstraints {
    var isAuthority: Bool
    /// The number of further authorities allowed between this one and the leaf; nil for any number.
    var pathLength: Int?
  }

  /// Extended key usage.
  enum Purpose { case server, client, any, other }

  /// Takes over the caller's reference to `pointer`, even when it throws.
  init(adopting pointer: OpaquePointer) throws(TLSError) {
    self.pointer = pointer
    subject = Self.encoded(X509_get_subject_name(pointer))
    issuer = Self.encoded(X509_get_issuer_name(pointer))
    notBefore = Self.seconds(X509_get0_notBefore(pointer))
    notAfter = Self.seconds(X509_get0_notAfter(pointer))
    names = PeerCertificate(pointer)
    do throws(TLSError) {
      constraints = try Self.basicConstraints(pointer)
      mayCertify = try Self.mayCertify(pointer)
      purposes = try Self.purposes(pointer)
      nameConstraints = try Self.nameConstraints(pointer)
      if !names.isReadable { throw .malformed }
      hasUnknownCriticalExtension = Self.hasUnknown(pointer, names, nameConstraints)
    } catch {
      // Swift does not run `deinit` when `init` throws.
      X509_free(pointer)
      throw error
    }
  }

  /// Parses one certificate in DER. Throws if other bytes follow.
  convenience init(der: Bytes) throws(TLSError) {
    let made = der.withUnsafeBufferPointer { buffer -> OpaquePointer? in
      var next = buffer.baseAddress
      guard let made = d2i_X509(nil, &next, buffer.count) else { return nil }
      if next == buffer.baseAddress.map({ $0 + buffer.count }) { return made }
      X509_free(made)
      return nil
    }
    ERR_clear_error()
    guard let made else { throw .malformed }
    try self.init(adopting: made)
  }

  /// Adds a reference to a certificate that OpenSSL owns.
  convenience init(sharing pointer: OpaquePointer) throws(TLSError) {
    X509_up_ref(pointer)
    try self.init(adopting: pointer)
  }

  deinit { X509_free(pointer) }

  /// True for an authority. Certificates before version 3 cannot say so and always count as one.
  var isAuthority: Bool { constraints?.isAuthority ?? (X509_get_version(pointer) < 2) }

  /// A certificate without extended key usages allows every purpose.
  func allows(_ purpose: Purpose) -> Bool { purposes?.contains { $0 == .any || $0 == purpose } ?? true }

  /// The subject for error messages: `"CN=server,O=etcd"`.
  var title: String { goQuoted(subjectText) }
  var subjectText: String { Self.text(X509_get_subject_name(pointer)) }
  var issuerTitle: String { goQuoted(Self.text(X509_get_issuer_name(pointer))) }

  private static func text(_ name: OpaquePointer?) -> String {
    // As RFC 2253, but with plain UTF-8 and in the certificate's order.
    let flags = UInt(XN_FLAG_SEP_COMMA_PLUS) | UInt(ASN1_STRFLGS_ESC_CTRL) | UInt(ASN1_STRFLGS_UTF8_CONVERT)
    return String(utf8: writtenBytes { X509_NAME_print_ex($0, name, 0, flags) }.prefix(256))
  }

  func isSame(as other: ParsedCertificate) -> Bool { X509_cmp(pointer, other.pointer) == 0 }

  /// True if both certify the same names and key, as cross-signed certificates do.
  func isTwin(of other: ParsedCertificate) -> Bool {
    subject == other.subject && names.dnsNames == other.names.dnsNames
      && names.ipAddresses == other.names.ipAddresses
      && EVP_PKEY_eq(X509_get0_pubkey(pointer), X509_get0_pubkey(other.pointer)) == 1
  }

  // MARK: Reading

  private static func encoded(_ name: OpaquePointer?) -> Bytes {
    var start: UnsafePointer<UInt8>?
    var count = 0
    guard X509_NAME_get0_der(name, &start, &count) == 1, let start else { return [] }
    return Bytes(UnsafeBufferPointer(start: start, count: count))
  }

  private static func seconds(_ time: UnsafePointer<ASN1_TIME>?) -> Int64 {
    var parts = tm()
    guard ASN1_TIME_to_tm(time, &parts) == 1 else { return 0 }
    return Int64(timegm(&parts))
  }

  /// The decoded value of an extension; nil if absent. Throws if it is malformed or present twice.
  private static func value(_ certificate: OpaquePointer, _ id: Int32) throws(TLSError)
    -> UnsafeMutableRawPointer?
  {
    var found: Int32 = 0
    if let value = X509_get_ext_d2i(certificate, id, &found, nil) { return value }
    ERR_clear_error()
    if found != -1 { throw .malformed }
    return nil
  }

  private static func basicConstraints(_ certificate: OpaquePointer) throws(TLSError) -> BasicConstraints? {
    guard let value = try value(certificate, NID_basic_constraints) else { return nil }
    let raw = value.assumingMemoryBound(to: BASIC_CONSTRAINTS.self)
    defer { BASIC_CONSTRAINTS_free(raw) }
    let isAuthority = raw.pointee.ca != 0
    guard let length = raw.pointee.pathlen else { return BasicConstraints(isAuthority: isAuthority) }
    let count = ASN1_INTEGER_get(length)
    if count < 0 { throw .malformed }
    return BasicConstraints(isAuthority: isAuthority, pathLength: count)
  }

  private static func mayCertify(_ certificate: OpaquePointer) throws(TLSError) -> Bool {
    guard let value = try value(certificate, NID_key_usage) else { return true }
    let bits = value.assumingMemoryBound(to: ASN1_BIT_STRING.self)
    defer { ASN1_BIT_STRING_free(bits) }
    let signsCertificates: Int32 = 5
    // As in Go, a key usage without any bit counts as absent.
    let isEmpty = (0..<9).allSatisfy { ASN1_BIT_STRING_get_bit(bits, $0) == 0 }
    return isEmpty || ASN1_BIT_STRING_get_bit(bits, signsCertificates) == 1
  }

  private static func purposes(_ certificate: OpaquePointer) throws(TLSError) -> [Purpose]? {
    guard let value = try value(certificate, NID_ext_key_usage) else { return nil }
    let stack = OpaquePointer(value)
    defer { EXTENDED_KEY_USAGE_free(stack) }
    let found = elements(ofStack: stack).map { usage -> Purpose in
      switch OBJ_obj2nid(OpaquePointer(usage)) {
      case NID_server_auth: .server
      case NID_client_auth: .client
      case NID_anyExtendedKeyUsage: .any
      default: .other
      }
    }
    return found.isEmpty ? nil : found
  }

  private static func nameConstraints(_ certificate: OpaquePointer) throws(TLSError) -> NameConstraints? {
    guard let value = try value(certificate, NID_name_constraints) else { return nil }
    let raw = value.assumingMemoryBound(to: NAME_CONSTRAINTS.self)
    defer { NAME_CONSTRAINTS_free(raw) }
    return try NameConstraints(raw.pointee)
  }

  /// The extensions that Go 1.19 supports.
  private static let known = [
    NID_key_usage, NID_basic_constraints, NID_subject_alt_name, NID_name_constraints,
    NID_crl_distribution_points,
    NID_authority_key_identifier, NID_ext_key_usage, NID_subject_key_identifier, NID_certificate_policies,
    NID_info_access,
  ]

  private static func hasUnknown(
    _ certificate: OpaquePointer, _ names: PeerCertificate, _ constraints: NameConstraints?
  ) -> Bool {
    (0..<X509_get_ext_count(certificate)).contains { index in
      let found = X509_get_ext(certificate, index)
      guard X509_EXTENSION_get_critical(found) == 1 else { return false }
      switch OBJ_obj2nid(X509_EXTENSION_get_object(found)) {
      case NID_subject_alt_name: return !names.hasKnownNames
      case NID_name_constraints: return constraints?.hasOtherKinds ?? false
      case let id: return !known.contains(id)
      }
    }
  }
}

extension TLSError {
  static let malformed = TLSError("x509: malformed certificate")
}
