import EtcdBase

/// Where a process looks for the peer URLs of its cluster.
package enum JoinTarget: Equatable, Sendable {
  /// Address records with this port, unless `triesSRV` is set and the name has SRV records.
  case name(String, port: UInt16, isSecure: Bool, triesSRV: Bool)
  case urls([EndpointURL])
  case discoveryURL(String)

  /// `port` and `isSecure` apply to a DNS name.
  package init(parsing text: String, port: UInt16 = 2380, isSecure: Bool) throws(ConfigFailure) {
    func refusal(_ reason: String) -> ConfigFailure {
      func masked(_ message: String) -> String {
        text.split(separator: ",").reduce(message) {
          $0.replacing($1, with: SecretFlags.redacted(url: String($1)))
        }
      }
      return .verifying("invalid --join \(goQuoted(masked(text))): \(masked(reason))")
    }
    guard let scheme = text.firstRange(of: "://") else {
      let (host, given) = splitHostPort(text) ?? (text, "")
      let isName = !host.isEmpty && host.utf8.allSatisfy { $0.isAlphanumeric || "-_.".utf8.contains($0) }
      guard isName || isAddress(host), let port = given.isEmpty ? port : UInt16(given), port > 0 else {
        throw refusal(
          "expected a DNS name with an optional port, comma-separated peer URLs, or a discovery URL")
      }
      self = .name(host, port: port, isSecure: isSecure, triesSRV: given.isEmpty && !isAddress(host))
      return
    }
    if !text.contains(","), text[scheme.upperBound...].split(separator: "/").count > 1 {
      self = .discoveryURL(text)
      return
    }
    let urls: [EndpointURL]
    do { urls = try EndpointURL.uniqueList(parsing: text) } catch { throw refusal(error.text) }
    guard urls.allSatisfy({ !$0.scheme.isUnix && !$0.host.isEmpty && $0.portNumber != nil }) else {
      throw refusal("each peer URL must be http://HOST:PORT or https://HOST:PORT")
    }
    self = .urls(urls)
  }

  /// Peers are dialed by their addresses, so their certificates may name this instead.
  package var dnsName: String? {
    guard case .name(let name, _, _, _) = self, !isAddress(name) else { return nil }
    return String(name.dropLast(name.hasSuffix(".") ? 1 : 0)).lowercased()
  }
}
