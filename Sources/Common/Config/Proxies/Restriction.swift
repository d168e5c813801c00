import EtcdBase

/// A setting that limits what a proxy's clients may do, from a place that the command line ignores. Go etcd drops such settings with at most
/// a warning. Here the proxy refuses to start unless the restriction is in effect anyway. Its extensions apply the same rule to the
/// security settings of all servers.
struct Restriction {
  private enum Kind: String, CaseIterable {
    case readonly, namespace
    case isolation = "namespace-isolation"
    case tenants = "tenants-file"
  }

  /// As the operator wrote it.
  let name: String
  private let kind: Kind
  private let value: String

  /// Nil if the key and value restrict nothing. The key may be misspelled, or be that of another proxy.
  init?(_ name: String, key: String, value: String) {
    let word = String(key.lowercased().replacing("_", with: "-").trimmingPrefix("proxy-"))
    let isMode: Bool = value == "readonly" && editDistance(word, "proxy") <= 2
    guard let kind = isMode ? .readonly : Kind.allCases.first(where: { editDistance(word, $0.rawValue) <= 2 }),
      !value.isEmpty
    else { return nil }
    if kind == .readonly || kind == .isolation, (try? GoNumber.bool(value)) == false { return nil }
    (self.name, self.kind, self.value) = (name, kind, value)
  }

  static func inEnvironment(_ input: ConfigInput) -> [Restriction] {
    (["proxy", "readonly", "tenants-file"] + Kind.allCases.map { "proxy-" + $0.rawValue }).compactMap { key in
      let name: String = variableName("ETCD", flag: key)
      return input.variable(name).flatMap { Restriction(name, key: key, value: $0) }
    }
  }

  /// Checks the environment of a command that reads no variables. Services often share one environment file, so variables that
  /// configure an HTTP proxy, including its cluster or its file, are taken to be meant for that proxy.
  /// - Returns: a warning for each restriction of that proxy that is not in effect here.
  static func checkEnvironment(_ input: ConfigInput, of features: ProxyFeatures, reason: String)
    throws(ConfigFailure) -> [String]
  {
    let configuresHTTPProxy: Bool =
      ["on", "readonly"].contains(input.variable("ETCD_PROXY"))
      && ["ETCD_INITIAL_CLUSTER", "ETCD_DISCOVERY", "ETCD_DISCOVERY_SRV", "ETCD_JOIN", "ETCD_CONFIG_FILE"]
        .contains {
          input.variable($0)?.isEmpty == false
        }
    var warnings: [String] = []
    for restriction in inEnvironment(input) where !restriction.holds(in: features) {
      guard configuresHTTPProxy, restriction.name.hasPrefix("ETCD_PROXY") else {
        throw restriction.refusal(reason: reason, isHTTPProxy: false)
      }
      warnings.append(
        "\(restriction.name)=\(restriction.value) restricts only the HTTP proxy that this environment configures, because \(reason)"
      )
    }
    return warnings
  }

  /// - Parameter reason: why the restrictions were not applied.
  static func require(
    _ all: [Restriction], of features: ProxyFeatures, reason: String, isHTTPProxy: Bool = false
  ) throws(ConfigFailure) {
    guard let lost = all.first(where: { !$0.holds(in: features) }) else { return }
    throw lost.refusal(reason: reason, isHTTPProxy: isHTTPProxy)
  }

  private func refusal(reason: String, isHTTPProxy: Bool) -> ConfigFailure {
    let setting: String =
      !isHTTPProxy
      ? "`etcd proxy --\(kind.rawValue)`"
      : kind == .readonly ? "\"proxy: readonly\"" : "proxy-" + kind.rawValue
    return .bare(
      "the restriction \(name)=\(value) would be ignored, because \(reason). Set it with \(setting), or remove it"
    )
  }

  private func holds(in features: ProxyFeatures) -> Bool {
    switch kind {
    case .readonly: features.isReadOnly
    case .namespace: features.namespace == value
    case .isolation: features.isolatesNamespace
    case .tenants: features.tenantsFile == value
    }
  }
}
