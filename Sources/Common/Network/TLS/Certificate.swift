import CEtcdOpenSSL
import EtcdBase
import Glibc

/// The parts of a peer's certificate that other modules use.
package struct PeerCertificate: Equatable, Sendable {
  /// The subject's common name; the last one if there are several. With client-certificate authentication it is the user's name.
  package var commonName = ""
  package var dnsNames: [String] = []
  /// Four or sixteen bytes each.
  package var ipAddresses: [Bytes] = []
  var emailAddresses: [String] = []
  var uris: [String] = []
  /// False if the alternative names are malformed, or present twice.
  private(set) var isReadable = true
  /// The serial number's bytes without leading zeros.
  package var serial = Bytes()

  package init() {}

  /// The result of checking a peer's address against its certificate.
  package enum OriginCheck: Equatable, Sendable {
    case accepted
    case refused(String)
    /// No address matches. Look up the names of the peer's address, then the addresses of `names`.
    case lookUp(names: [String])
  }

  /// Checks the peer's address. As etcd 3.4: pkg/transport/listener_tls.go, checkCertSAN.
  package func check(address: Bytes, text: String) -> OriginCheck {
    if ipAddresses.isEmpty, dnsNames.isEmpty { return .accepted }
    if ipAddresses.contains(where: { Self.isSame($0, address) }) { return .accepted }
    if dnsNames.isEmpty {
      let valid = addressTexts.joined(separator: ", ")
      return .refused("x509: certificate is valid for \(valid), not \(text)")
    }
    return .lookUp(names: dnsNames.filter { !$0.hasPrefix("*.") })
  }

  /// True if the certificate contains one of the names that a reverse look-up found for the peer's address.
  package func accepts(reverseNames: [String]) -> Bool {
    reverseNames.contains { name in
      let name = name.hasSuffix(".") ? String(name.dropLast()) : name
      return dnsNames.contains { $0.hasPrefix("*.") ? name.hasSuffix($0.dropFirst()) : $0 == name }
    }
  }

  /// The error after all look-ups failed. Unlike etcd's, it also names the certificate.
  package func refusal(of text: String) -> String {
    "tls: \"\(text)\" does not match any of DNSNames [\(dnsNames.map { "\"\($0)\"" }.joined(separator: " "))] "
      + "(certificate \"\(commonName)\", serial number \(hex(serial)))"
  }

  package var addressTexts: [String] { ipAddresses.map(addressText) }
}

extension PeerCertificate {
  /// Reads a certificate of OpenSSL. Does not take ownership of the pointer.
  init(_ certificate: OpaquePointer) {
    commonName = Self.attribute(NID_commonName, of: X509_get_subject_name(certificate))
    serial = Self.bytes(X509_get0_serialNumber(certificate)).drop { $0 == 0 }.map { $0 }
    readAlternativeNames(certificate)
  }

  /// Empty if the name lacks the attribute.
  static func attribute(_ id: Int32, of name: OpaquePointer?) -> String {
    var last: Int32 = -1
    // As in Go: of `/DC=com/CN=Users/CN=bob`, the last common name counts.
    while case let next = X509_NAME_get_index_by_NID(name, id, last), next >= 0 { last = next }
    guard last >= 0, let entry = X509_NAME_get_entry(name, last) else { return "" }
    var text: UnsafeMutablePointer<UInt8>?
    let count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry))
    guard count >= 0, let text else { return "" }
    defer { CRYPTO_free(text, #fileID, #line) }
    return String(utf8: UnsafeBufferPointer(start: text, count: Int(count)))
  }

  /// True if there are alternative names of a kind that we compare.
  var hasKnownNames: Bool {
    !dnsNames.isEmpty || !ipAddresses.isEmpty || !emailAddresses.isEmpty || !uris.isEmpty
  }

  static func bytes(_ string: UnsafePointer<ASN1_STRING>?) -> Bytes {
    guard let string, let data = ASN1_STRING_get0_data(string) else { return [] }
    return Bytes(UnsafeBufferPointer(start: data, count: Int(ASN1_STRING_length(string))))
  }

  private mutating func readAlternativeNames(_ certificate: OpaquePointer) {
    var found: Int32 = 0
    guard let names = X509_get_ext_d2i(certificate, NID_subject_alt_name, &found, nil) else {
      ERR_clear_error()
      isReadable = found == -1
      return
    }
    let stack = OpaquePointer(names)
    for entry in elements(ofStack: stack).map({ $0.assumingMemoryBound(to: GENERAL_NAME.self) }) {
      switch entry.pointee.type {
      case GEN_DNS: dnsNames.append(String(utf8: Self.bytes(entry.pointee.d.dNSName)))
      case GEN_IPADD:
        let address = Self.bytes(entry.pointee.d.iPAddress)
        if address.count == 4 || address.count == 16 { ipAddresses.append(address) } else { isReadable = false }
      case GEN_EMAIL: emailAddresses.append(String(utf8: Self.bytes(entry.pointee.d.rfc822Name)))
      case GEN_URI: uris.append(String(utf8: Self.bytes(entry.pointee.d.uniformResourceIdentifier)))
      default: break
      }
    }
    GENERAL_NAMES_free(stack)
  }
}
