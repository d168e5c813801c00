import EtcdBase

/// How a member or a proxy finds the first members: by a token, or by SRV records.
package struct DiscoverySettings: Sendable {
  package var url: String = ""
  /// The HTTP or SOCKS5 proxy for `url`.
  package var proxy: String = ""
  package var domain: String = ""
  package var serviceName: String = ""
  /// How long a start waits for DNS.
  package var timeout: TimeSpan = .zero
  package var registry: RegistrySettings = RegistrySettings()

  package init() {}

  /// True if the first members are found by a token, in the v2 API or in v3 keys of another cluster.
  package var usesToken: Bool { !url.isEmpty || !registry.endpoints.isEmpty }
  /// The token, with its service. It is also the cluster token of the new cluster. As etcd 3.6: embed/config.go,
  /// PeerURLsMapAndToken.
  package var tokenText: String { url.isEmpty ? registry.token : url }
  /// True if the first members are found through a discovery service or DNS.
  package var isOn: Bool { usesToken || !domain.isEmpty || !serviceName.isEmpty }

  /// As etcd 3.6: embed/config.go, Validate.
  package func check() throws(ConfigFailure) {
    guard registry.isUsed else { return }
    if !proxy.isEmpty {
      throw .verifying(
        "both v2 discovery settings (discovery, discovery-proxy) and v3 discovery settings (discovery-token, "
          + "discovery-endpoints, discovery-cert, discovery-key, discovery-cacert, discovery-user, discovery-password) are set"
      )
    }
    if registry.token.isEmpty != registry.endpoints.isEmpty {
      throw .verifying("both --discovery-token and --discovery-endpoints must be set")
    }
    if registry.endpoints.contains(where: { $0.allSatisfy(\.isWhitespace) }) {
      throw .verifying("--discovery-endpoints must not contain empty endpoints")
    }
    let parts = registry.token.split(separator: "/")
    if parts.contains("..") || parts.allSatisfy({ $0 == "." }) && !registry.token.isEmpty {
      throw .verifying("--discovery-token is part of a key: \(goQuoted(registry.token)) cannot be used")
    }
  }
}
