/// Settings of a command line that offers the features of a proxy.
protocol ProxyFeatureOwner: Sendable {
  var proxyFeatures: ProxyFeatures { get set }
}

extension Settings: ProxyFeatureOwner {}

extension GRPCProxySettings: ProxyFeatureOwner {
  var proxyFeatures: ProxyFeatures {
    get { features }
    set { features = newValue }
  }
}

extension ProxyFeatureOwner {
  /// Calls `make` with the name, kind, default and help text of each feature's flag. Each command line adds its own prefix.
  static func featureFlags<Made>(_ make: (String, Flag<Self>.Kind, String, String) -> Made) -> [Made] {
    [
      make(
        "nearest-first", .bool(\.proxyFeatures.preference.prefersNearest), "false",
        EndpointSettings.helpOfNearest),
      make("namespace", .text(\.proxyFeatures.namespace), "", "Prefix added to all keys in all requests."),
      make(
        "namespace-isolation", .bool(\.proxyFeatures.isolatesNamespace), "false",
        "Hide the leases of other namespaces, and reject cluster-wide operations: compaction, snapshots, maintenance, membership and user changes, and the v2 API."
      ),
      make(
        "forward-identity", .bool(\.proxyFeatures.forwardsIdentity), "false",
        "Forward the common name of each client's certificate, so that members apply that user's permissions. The members must list this proxy in --identity-proxies."
      ),
      make(
        "tenants-file", .text(\.proxyFeatures.tenantsFile), "",
        "YAML file that maps certificate names and users to isolated namespaces with limits. Other callers are refused. SIGHUP reloads it."
      ),
      make(
        "advertise-self", .bool(\.proxyFeatures.advertisesSelf), "false",
        "Return this proxy's advertised URLs as the member list over gRPC, JSON and the v2 API, so that clients that follow the list stay behind the proxy."
      ),
      make(
        "serializable-ordering", .bool(\.proxyFeatures.ordersReads), "false",
        "Ensure that the revisions returned by serializable reads never decrease."),
      make(
        "leasing-prefix", .text(\.proxyFeatures.leasingPrefix), "",
        "Key prefix for ownership records, which let a proxy serve linearizable reads of the keys it owns without contacting a member. The proxy writes under this prefix and holds a lease, even if it is readonly."
      ),
      make(
        "mirror", .list(\.proxyFeatures.mirror.prefixes), "",
        "Comma-separated key prefixes to mirror, or 'all'. The proxy serves reads and watches of these keys from its local copy."
      ),
      make(
        "mirror-max-bytes", .int(\.proxyFeatures.mirror.maxBytes), "8589934592",
        "Maximum disk space for the mirror, including five minutes of history."),
      make(
        "mirror-user", .text(\.proxyFeatures.mirror.user), "",
        "NAME:PASSWORD of a user with read permission for the mirrored keys, if authentication is enabled."),
      make(
        "stale", .text(\.proxyFeatures.mirror.stale), "never",
        "Maximum age of the data that the mirror serves while the cluster is unreachable: 'never' (serve none), 'always' (no limit) or a duration such as '10m'."
      ),
      make(
        "max-staleness", .duration(\.proxyFeatures.mirror.maxStaleness), "10s",
        "Maximum staleness of a serializable read from the mirror."),
    ]
  }
}
