import EtcdBase
import EtcdConfig

/// The flags by which a proxy finds its cluster. Saved state is valid only for the source that produced it.
struct ClusterSource: Equatable {
  /// Names a file, so its calculation must not change. It is a hash because a discovery token is a secret.
  let digest: String
  /// The URLs of `--initial-cluster`; empty for any other source.
  private(set) var peers: [EndpointURL] = []
  /// No flag of the HTTP proxy names a cluster.
  private(set) var isDefault: Bool = false

  init(_ settings: Settings) {
    if let target = settings.join.target {
      self.init(target)
    } else if settings.usesToken {
      self.init(words: ["token", settings.tokenText] + settings.registry.endpoints.sorted())
    } else if !settings.discoveryDomain.isEmpty {
      self.init(words: ["srv", settings.discoveryDomain, settings.discoveryServiceName])
    } else {
      let urls: [EndpointURL] = (try? peerURLs(settings.initialCluster)) ?? []
      self.init(.urls(urls))
      peers = urls
      switch settings.origin(of: "initial-cluster") {
      case .byDefault, .derived: isDefault = true
      default: isDefault = settings.initialCluster.isEmpty
      }
    }
  }

  init(_ settings: GRPCProxySettings) {
    if let target = settings.join.target {
      self.init(target)
    } else if !settings.discoveryDomain.isEmpty {
      self.init(words: ["srv", settings.discoveryDomain, settings.discoveryServiceName])
    } else {
      self.init(words: ["endpoints"] + settings.endpoints.sorted())
    }
  }

  private init(_ target: JoinTarget) {
    switch target {
    case .name(let name, let port, _, _): self.init(words: ["name", name, String(port)])
    case .urls(let urls): self.init(words: ["peers"] + urls.map(\.text).sorted())
    case .discoveryURL(let url): self.init(words: ["registry", url])
    }
  }

  private init(words: [String]) { digest = hex16(SHA1.prefix64(words.joined(separator: "\n").bytes)) }
}
