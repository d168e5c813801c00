import EtcdBase

/// The settings of automatic membership.
package struct JoinSettings: Sendable {
  /// `--join` as given; empty if the feature is off.
  package var text: String = ""
  package var clusterSize: Int = 0
  package var secretFile: String = ""
  package var replaceAfter: TimeSpan = .zero
  var bootstrap: String = ""
  /// Parsed from `text`; nil if the feature is off.
  package internal(set) var target: JoinTarget?

  package var isOn: Bool { !text.isEmpty }
  package var needsInit: Bool { bootstrap == "manual" }
}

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

/// `--join` of the gRPC proxy and the gateway.
package struct ProxyJoinSettings: Sendable {
  var text: String = ""
  package var peerTLS: TLSFiles = TLSFiles()

  private var isSecure: Bool { peerTLS != TLSFiles() }
  /// Nil without `--join`.
  package var target: JoinTarget? { try? JoinTarget(parsing: text, isSecure: isSecure) }

  func fault(usesSRV: Bool) -> String? {
    if text.isEmpty { return isSecure ? "the --peer-* flags need --join" : nil }
    if usesSRV { return "--join cannot be used with --discovery-srv" }
    if peerTLS.certificateFile.isEmpty != peerTLS.keyFile.isEmpty {
      return "--peer-cert-file and --peer-key-file must be given together"
    }
    do { _ = try JoinTarget(parsing: text, isSecure: isSecure) } catch { return error.text }
    return nil
  }
}

extension Settings {
  /// With `--join`, a standby serves as a proxy only on request, although that is the flag's default for discovery.
  package var isStandbyProxy: Bool { origins["discovery-fallback"] != nil && discoveryFallback == "proxy" }
}
