import EtcdBase
import EtcdDiscovery
import EtcdInternalClient
import EtcdSettings
import EtcdTransport

/// The part of a `ProxyConfiguration` that says how the proxy finds its cluster.
package struct ClusterSource: Sendable {
  package enum Seeds: Sendable {
    /// Client ports, as the operator wrote them.
    case endpoints([String])
    /// Peer ports, in the form of `--initial-cluster`.
    case peers(String)
    case query(EndpointQuery)
  }

  package var seeds: Seeds
  /// No flag names a cluster, so the saved peers apply.
  package var isDefault: Bool = false
  /// The pause between two reads of the member list. If the seeds are client ports, zero means that it is never read.
  package var refreshInterval: TimeSpan = .zero
  /// Where the proxy saves what it knows for its next start; nil if it has no directory.
  package var directory: String?
  /// The proxy saves the peer URLs too, and serves even if no peer responds. Otherwise, its start waits for endpoints.
  package var savesPeers: Bool = false
  /// A member list may name these by mistake.
  package var ownURLs: [EndpointURL] = []
  /// An endpoint without a scheme uses TLS.
  package var prefersTLS: Bool = false
  /// Whether every client port is called with TLS, whatever its URL says. A member with a join secret accepts that, so a forged list or
  /// record cannot lead the proxy to plain text.
  package var forcesTLS: @Sendable () -> Bool = { false }
  /// Client ports without TLS do not count if SRV records or a member list name them.
  package var ignoresPlainRecords: Bool = false
  /// They do count if a member list from the peer ports has no others.
  package var toleratesPlainMembers: Bool = false
  /// Peer ports without TLS are not called.
  package var ignoresPlainPeers: Bool = false
  /// The member list adds to the client ports among the seeds. Otherwise it replaces them, as Go etcd's auto-sync does.
  package var extendsSeeds: Bool = false
  /// The proxy starts even if DNS fails, because its mirror can serve.
  package var startsWithoutEndpoints: Bool = false
  /// The priorities and weights of SRV records apply.
  package var followsRecordWeights: Bool = false
  /// A standby's own port, which requires TLS while the members do.
  package var clientGate: ClientGate?
  package var modeFile: ProxyCompatibility.ModeFile?

  package init(_ seeds: Seeds) { self.seeds = seeds }

  var query: EndpointQuery? { if case .query(let query) = seeds { query } else { nil } }
  var joinTarget: JoinTarget? { if case .join(let target, _)? = query { target } else { nil } }
  package var namesPeers: Bool { if case .endpoints = seeds { false } else { query?.namesPeers ?? true } }
  /// The URLs of `--initial-cluster`; empty for any other source.
  var peers: [EndpointURL] { if case .peers(let text) = seeds { (try? peerURLs(text)) ?? [] } else { [] } }

  /// Saved state is valid only for the source that produced it. This names its file, so the calculation must not change. It is a hash
  /// because a discovery token is a secret.
  var digest: String {
    let words: [String] =
      switch seeds {
      case .endpoints(let texts): ["endpoints"] + texts.sorted()
      case .peers: ["peers"] + peers.map(\.text).sorted()
      case .query(.clientRecords(let records, _)), .query(.peerRecords(let records)):
        ["srv", records.domain, records.serviceName]
      case .query(.token(let settings)): ["token", settings.tokenText] + settings.registry.endpoints.sorted()
      case .query(.join(.name(let name, let port, _, _), _)): ["name", name, String(port)]
      case .query(.join(.urls(let urls), _)): ["peers"] + urls.map(\.text).sorted()
      case .query(.join(.discoveryURL(let url), _)): ["registry", url]
      }
    return hex16(SHA1.prefix64(words.joined(separator: "\n").bytes))
  }

  /// The endpoints that the flags list; nil for any other source.
  package func listedEndpoints() throws(ProxyFailure) -> [MemberEndpoint]? {
    guard case .endpoints(let texts) = seeds else { return nil }
    guard !texts.allSatisfy(\.isEmpty) else { throw ProxyFailure("no endpoints found") }
    return try texts.filter { !$0.isEmpty }.map { text throws(ProxyFailure) in
      if let found = endpoint(text) { return found }
      throw ProxyFailure("error parsing endpoint \(goQuoted(text)): it must be host:port or a URL of that")
    }
  }

  /// Nil if the text is no endpoint. As in `Client`, the first of a list decides whether all are encrypted. DNS may name both kinds.
  func endpoint(_ text: String, name: String = "") -> MemberEndpoint? {
    let parsed = ClientEndpoint(text)
    guard parsed.isUnixSocket || parsed.port != nil else { return nil }
    let first: String? = if case .endpoints(let texts) = seeds { texts.first { !$0.isEmpty } } else { nil }
    let isSecure: Bool =
      switch ClientEndpoint(first ?? text).scheme {
      case .http: prefersTLS && parsed.scheme != .http
      case .https, .unixs: true
      case .unix, nil: prefersTLS
      }
    let url: EndpointURL? = try? EndpointURL(
      parsing: "\(parsed.isUnixSocket ? "unix" : "http")\(isSecure ? "s" : "")://\(parsed.authority)")
    return url.map { MemberEndpoint(url: dialed($0), name: name, label: text) }
  }

  /// The URL by which the proxy calls a client port.
  func dialed(_ url: EndpointURL) -> EndpointURL { forcesTLS() ? url.withTLS : url }
}

extension EndpointURL {
  var withTLS: EndpointURL {
    scheme.isSecure ? self : (try? EndpointURL(parsing: "\(scheme.rawValue)s://\(authority)")) ?? self
  }
}
