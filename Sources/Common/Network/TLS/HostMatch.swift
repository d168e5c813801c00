import EtcdBase

// Checks if a certificate is valid for a host. As Go: crypto/x509, VerifyHostname. The common name does not count, and a star
// stands for the whole first label. OpenSSL's `X509_check_host` differs: its star needs two further labels.
extension PeerCertificate {
  /// `host` is a name, or an address with or without brackets.
  package func isGood(for host: String) -> Bool {
    if let address = Self.address(host) { return ipAddresses.contains { Self.isSame($0, address) } }
    let wanted = host.lowercased()
    let isHostname = Self.isHostname(wanted[...].dropDot)
    return dnsNames.contains { name in
      let name = name.lowercased()
      let isPattern = name == "*" || Self.isHostname(name.hasPrefix("*.") ? name.dropFirst(2) : name[...])
      guard isHostname, isPattern else { return name == wanted && !name.isEmpty && name != "." }
      return Self.matches(name, wanted[...].dropDot)
    }
  }

  /// Go's error for a certificate that is not valid for `host`.
  func mismatch(with host: String) -> TLSError {
    let host = Self.withoutBrackets(host)
    let names = Self.address(host) == nil ? dnsNames : ipAddresses.map(addressText)
    let reason =
      if !hasKnownNames, Self.matches(commonName.lowercased(), host.lowercased()[...].dropDot) {
        "x509: certificate relies on legacy Common Name field, use SANs instead"
      } else if Self.address(host) != nil, names.isEmpty {
        "x509: cannot validate certificate for \(host) because it doesn't contain any IP SANs"
      } else if names.isEmpty {
        "x509: certificate is not valid for any names, but wanted to match \(host)"
      } else {
        "x509: certificate is valid for \(names.joined(separator: ", ")), not \(host)"
      }
    return TLSError(
      reason, cause: .wrongHost,
      explanation:
        "use a name that the server's certificate has, or make one with \(host) among its alternative names")
  }

  private static func matches(_ pattern: String, _ host: Substring) -> Bool {
    guard !pattern.isEmpty, !host.isEmpty else { return false }
    guard pattern == "*" || pattern.hasPrefix("*.") else { return pattern == host }
    return host.drop { $0 != "." } == pattern.dropFirst()
  }

  /// Labels of letters, digits, hyphens and underscores.
  private static func isHostname(_ text: Substring) -> Bool {
    text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false).allSatisfy { label in
      label.first.map { $0 != UInt8(ascii: "-") } ?? false
        && label.allSatisfy { $0.isAlphanumeric || "-_".utf8.contains($0) }
    }
  }

  static func withoutBrackets(_ host: String) -> String {
    host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
  }

  /// The bytes of an address literal; nil for a name.
  static func address(_ host: String) -> Bytes? { addressBytes(withoutBrackets(host)) }

  /// Compares addresses. An IPv4 address equals its IPv4-mapped IPv6 form.
  static func isSame(_ a: Bytes, _ b: Bytes) -> Bool {
    let prefix = Bytes(repeating: 0, count: 10) + [0xff, 0xff]
    func plain(_ address: Bytes) -> Bytes {
      address.count == 16 && address.starts(with: prefix) ? Bytes(address[12...]) : address
    }
    return plain(a) == plain(b)
  }
}

extension Substring {
  /// The name without the final dot of an absolute name.
  fileprivate var dropDot: Substring { hasSuffix(".") ? dropLast() : self }
}
