import CEtcdOpenSSL
import EtcdBase
import EtcdPlatform

/// Issues certificates from a join secret. While the secret is replaced, their holders also trust the CAs of a second one.
package struct ClusterSecrets: Sendable {
  /// Only holders of the secret have this name in their certificates, so it identifies a member at any address. RFC 2606 reserves the domain.
  package static let memberName: String = "member.etcd.invalid"

  package enum Holder: Sendable {
    /// A member's ports. Their certificates also cover `memberName` and the loopback, and leave out a host that they cannot list.
    case peer(hosts: [String]), clientPort(hosts: [String])
    case root
    /// Forwards the identities of its clients, and has none of its own.
    case standby
    /// `id` has 1 to 64 letters and digits, and `validity` is in seconds since 1970.
    case client(name: String, id: String, validity: Range<Int64>)
    case proxy(name: String, id: String, hosts: [String], validity: Range<Int64>)
  }

  private let own: SecretAuthorities
  private let trusted: SecretAuthorities?

  package init(secret: Bytes, trusted: Bytes? = nil) {
    own = secretAuthorities.value(secret)
    self.trusted = trusted == secret ? nil : trusted.map(secretAuthorities.value)
  }

  /// A new key, its certificate, and the CAs of that certificate's kind.
  package func material(for holder: Holder) throws(TLSError) -> TLSSettings.Material {
    let kind: SecretAuthorities.Kind = if case .peer = holder { .peer } else { .client }
    let authority: GeneratedPair = try own.authority(kind)
    let pair = try GeneratedPair(key: GeneratedPair.makeKey("P-256"))
    try Self.describe(holder, in: pair)
    pair.addExtension(NID_basic_constraints, "critical,CA:FALSE")
    pair.addExtension(NID_key_usage, "critical,digitalSignature")
    pair.addExtension(NID_authority_key_identifier, "keyid:always", issuer: authority)
    try pair.sign(by: authority, digest: EVP_sha256())
    return TLSSettings.Material(
      certificatePEM: pair.certificatePEM, keyPEM: pair.keyPEM,
      trustedPEM: try authority.certificatePEM + (trusted?.authority(kind).certificatePEM ?? []))
  }

  /// New material, with the rules by which its holder checks the other side.
  package func settings(for holder: Holder) throws(TLSError) -> TLSSettings {
    var settings = TLSSettings()
    settings.material = try material(for: holder)
    switch holder {
    case .peer:
      settings.clientCertificate = .advisory
      settings.acceptMemberName(only: true)
    case .clientPort: settings.clientCertificate = .optional
    default: settings.acceptMemberName(only: false)
    }
    return settings
  }

  /// Why a proxy's certificate cannot list the host; nil if it can.
  package static func fault(ofProxyHost text: String) -> String? {
    guard let host = certificateHost(text) else {
      return
        "\(goQuoted(text)) is not a host name or IP address that clients can dial. Give it without a scheme or port"
    }
    // This covers wildcards too, because a star stands only for the first label.
    guard host.split(separator: ".").last == "invalid" else { return nil }
    return "\(goQuoted(text)) is in the domain \"invalid\", which is reserved for members"
  }

  private static func describe(_ holder: Holder, in pair: GeneratedPair) throws(TLSError) {
    try pair.setValidity(SecretAuthorities.forever)
    switch holder {
    case .peer(let hosts), .clientPort(let hosts):
      var all: [String] = [memberName, "localhost", "127.0.0.1", "::1"]
      for host in hosts.compactMap(certificateHost) where !all.contains(host) { all.append(host) }
      pair.addHosts(all)
    case .root: try pair.addToSubject(NID_commonName, "root")
    case .standby: try pair.addToSubject(NID_organizationalUnitName, IssuedCertificate.Kind.standby.rawValue)
    case .client(let name, let id, let validity): try describeUser(name, id: id, validity, in: pair)
    case .proxy(let name, let id, let hosts, let validity):
      if let fault = hosts.compactMap(fault(ofProxyHost:)).first { throw TLSError(fault) }
      try pair.addToSubject(NID_organizationalUnitName, IssuedCertificate.Kind.proxy.rawValue)
      try describeUser(name, id: id, validity, in: pair)
      pair.addHosts(hosts.compactMap(certificateHost))
    }
    let usages: String =
      switch holder {
      case .peer, .proxy: "serverAuth,clientAuth"
      case .clientPort: "serverAuth"
      case .root, .standby, .client: "clientAuth"
      }
    pair.addExtension(NID_ext_key_usage, usages)
  }

  private static func describeUser(_ name: String, id: String, _ validity: Range<Int64>, in pair: GeneratedPair)
    throws(TLSError)
  {
    guard !name.isEmpty else { throw TLSError("a certificate needs the name of a user") }
    guard (1...64).contains(id.utf8.count), id.utf8.allSatisfy(\.isAlphanumeric) else {
      throw TLSError("the certificate ID \(goQuoted(id)) must have 1 to 64 letters and digits")
    }
    guard validity.clamped(to: SecretAuthorities.forever) == validity else {
      throw TLSError("a certificate can be valid only from 1970 to 9999")
    }
    try pair.setValidity(validity)
    try pair.addToSubject(NID_commonName, name)
    try pair.addToSubject(NID_serialNumber, id, type: V_ASN1_PRINTABLESTRING)
  }
}

extension IssuedCertificate {
  /// Nil unless the certificate names the client CA of a secret as its issuer. The caller must have verified it, or own it.
  init?(_ certificate: OpaquePointer) {
    guard SecretAuthorities.Kind(issuerOf: certificate) == .client else { return nil }
    let subject: OpaquePointer? = X509_get_subject_name(certificate)
    let unit: String = PeerCertificate.attribute(NID_organizationalUnitName, of: subject)
    let id: String = PeerCertificate.attribute(NID_serialNumber, of: subject)
    self.init(kind: Kind(rawValue: unit) ?? .client, id: id.isEmpty ? nil : id)
  }
}
