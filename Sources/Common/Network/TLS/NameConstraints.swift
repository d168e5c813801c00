import CEtcdOpenSSL
import EtcdBase

/// The names for which an authority may sign certificates. As Go: crypto/x509. The subject's name is not checked. A domain with a
/// leading period matches subdomains only.
struct NameConstraints {
  /// The permitted or the excluded names of a certificate.
  private struct Subtrees {
    var domains: [String] = []
    /// Each is an address followed by a mask of the same length.
    var ranges: [Bytes] = []
    var emails: [String] = []
    var uriDomains: [String] = []
  }

  private var permitted = Subtrees()
  private var excluded = Subtrees()
  /// There are constraints of a kind that we do not check.
  private(set) var hasOtherKinds = false

  init(_ raw: NAME_CONSTRAINTS) throws(TLSError) {
    permitted = try read(raw.permittedSubtrees)
    excluded = try read(raw.excludedSubtrees)
  }

  private mutating func read(_ stack: OpaquePointer?) throws(TLSError) -> Subtrees {
    var found = Subtrees()
    for entry in elements(ofStack: stack) {
      guard let name = entry.assumingMemoryBound(to: GENERAL_SUBTREE.self).pointee.base else { continue }
      switch name.pointee.type {
      case GEN_DNS: found.domains.append(String(utf8: PeerCertificate.bytes(name.pointee.d.dNSName)))
      case GEN_EMAIL: found.emails.append(String(utf8: PeerCertificate.bytes(name.pointee.d.rfc822Name)))
      case GEN_URI:
        found.uriDomains.append(String(utf8: PeerCertificate.bytes(name.pointee.d.uniformResourceIdentifier)))
      case GEN_IPADD:
        let range = PeerCertificate.bytes(name.pointee.d.iPAddress)
        guard range.count == 8 || range.count == 32 else { throw .malformed }
        found.ranges.append(range)
      default: hasOtherKinds = true
      }
    }
    return found
  }

  /// The first name for which the authority may not sign, in Go's form: `DNS name "a"`; nil if all are allowed.
  func refused(of certificate: PeerCertificate) -> String? {
    for name in certificate.dnsNames where !allows(\.domains, { Self.isDomain(name, below: $0) }) {
      return "DNS name " + goQuoted(name)
    }
    for address in certificate.ipAddresses where !allows(\.ranges, { Self.isAddress(address, inside: $0) }) {
      return "IP address " + goQuoted(addressText(address))
    }
    for email in certificate.emailAddresses where !allows(\.emails, { Self.isEmail(email, within: $0) }) {
      return "email address " + goQuoted(email)
    }
    let limitsURIs = !permitted.uriDomains.isEmpty || !excluded.uriDomains.isEmpty
    for uri in certificate.uris where limitsURIs {
      guard let host = Self.host(of: uri), allows(\.uriDomains, { Self.isDomain(host, below: $0) }) else {
        return "URI " + goQuoted(uri)
      }
    }
    return nil
  }

  private func allows<Rule>(_ list: KeyPath<Subtrees, [Rule]>, _ matches: (Rule) -> Bool) -> Bool {
    if excluded[keyPath: list].contains(where: matches) { return false }
    let permitted = permitted[keyPath: list]
    return permitted.isEmpty || permitted.contains(where: matches)
  }

  private static func isDomain(_ name: String, below constraint: String) -> Bool {
    if constraint.isEmpty { return true }
    let wantsMore = constraint.hasPrefix(".")
    let wanted = (wantsMore ? constraint.dropFirst() : constraint[...]).lowercased().split(
      separator: ".", omittingEmptySubsequences: false)
    let labels = name.lowercased().split(separator: ".", omittingEmptySubsequences: false)
    return labels.count >= wanted.count + (wantsMore ? 1 : 0)
      && labels.suffix(wanted.count).elementsEqual(wanted)
  }

  private static func isAddress(_ address: Bytes, inside range: Bytes) -> Bool {
    guard range.count == 2 * address.count else { return false }
    return address.indices.allSatisfy { index in
      let mask = range[address.count + index]
      return address[index] & mask == range[index] & mask
    }
  }

  /// A constraint is a whole email address or a domain.
  private static func isEmail(_ email: String, within constraint: String) -> Bool {
    guard let at = email.lastIndex(of: "@") else { return false }
    let domain = String(email[email.index(after: at)...])
    guard let other = constraint.lastIndex(of: "@") else { return isDomain(domain, below: constraint) }
    return email[..<at] == constraint[..<other]
      && domain.lowercased() == constraint[constraint.index(after: other)...].lowercased()
  }

  /// The host of a URI; nil if it has none, or an IP address, to which no constraint can apply.
  private static func host(of uri: String) -> String? {
    guard let slashes = uri.firstRange(of: "://") else { return nil }
    let authority = uri[slashes.upperBound...].prefix { !"/?#".contains($0) }
    let host = String(authority.split(separator: "@").last?.prefix { $0 != ":" } ?? "")
    return host.isEmpty || host.hasPrefix("[") || isAddressLiteral(host) ? nil : host
  }
}
