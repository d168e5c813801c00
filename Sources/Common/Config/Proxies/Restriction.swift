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

  /// Checks the environment of a command that reads no variables. Services often share one environment file, so `ETCD_PROXY` is taken to
  /// be meant for an HTTP proxy if other variables name that proxy's cluster or file.
  /// - Returns: a warning if that proxy is readonly.
  static func checkEnvironment(_ input: ConfigInput, of features: ProxyFeatures, reason: String)
    throws(ConfigFailure) -> [String]
  {
    let configuresHTTPProxy: Bool = ["INITIAL_CLUSTER", "DISCOVERY", "DISCOVERY_SRV", "JOIN", "CONFIG_FILE"]
      .contains { input.variable("ETCD_" + $0)?.isEmpty == false }
    let isShared: Bool = configuresHTTPProxy && input.variable("ETCD_PROXY") == "readonly"
    try require(
      inEnvironment(input).filter { !isShared || $0.name != "ETCD_PROXY" }, of: features, reason: reason)
    guard isShared else { return [] }
    return [
      "ETCD_PROXY=readonly restricts only the HTTP proxy that this environment configures, because \(reason)"
    ]
  }

  /// - Parameter reason: why the restrictions were not applied.
  static func require(
    _ all: [Restriction], of features: ProxyFeatures, reason: String, isHTTPProxy: Bool = false
  ) throws(ConfigFailure) {
    guard let lost = all.first(where: { !$0.holds(in: features) }) else { return }
    let setting: String =
      isHTTPProxy && lost.kind == .readonly ? "\"proxy: readonly\"" : "`etcd proxy --\(lost.kind.rawValue)`"
    throw .bare(
      "the restriction \(lost.name)=\(lost.value) would be ignored, because \(reason). Set it with \(setting), or remove it"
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
