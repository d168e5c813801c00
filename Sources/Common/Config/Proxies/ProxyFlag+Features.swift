import EtcdBase

extension ProxyFlag {
  /// What `etcd proxy` can do beyond Go's HTTP proxy. `etcd` refuses these names with the prefix `proxy-`: see `ForeignSetting`.
  static let extras: [Row] = [
    Row(
      "endpoint-weights", .list(\.proxyFeatures.preference.weightTexts), "",
      "Load-balancing weights by member client address, such as 10.0.0.1:2379=5. Members that are not listed have weight 1.",
      [.reloads, .tcp]),
    Row(
      "share", .bool(\.proxyFeatures.sharesCalls), "false",
      "Coalesce watches and lease renewals, and cache serializable reads. A mirror, a namespace, tenants, ordering and leasing imply this."
    ),
    Row(
      "nearest-first", .bool(\.proxyFeatures.preference.prefersNearest), "false",
      "Use only the members with the lowest round-trip time, whatever their weights and load, unless those are unreachable.",
      [.reloads, .tcp]),
    Row(
      "namespace", .text(\.proxyFeatures.namespace), "", "Prefix added to all keys in all requests.", .guarded
    ),
    Row(
      "namespace-isolation", .bool(\.proxyFeatures.isolatesNamespace), "false",
      "Hide the leases of other namespaces, and reject compaction, maintenance and changes to users. Unless it is set, it is true with a namespace.",
      .guarded),
    Row(
      "forward-identity", .bool(\.proxyFeatures.forwardsIdentity), "false",
      "Forward the common name of each client's certificate, so that members apply that user's permissions. The members must list this proxy in --identity-proxies."
    ),
    Row(
      "certs-dir", .text(\.certificateDirectory), "",
      "Directory with ca.crt, tls.crt and tls.key, for TLS to both clients and members. With the files of `etcdctl cert --proxy`, the proxy also forwards its clients' identities, and mirrors without a password.",
      [.guarded, .tcp]),
    Row(
      "tenants-file", .text(\.proxyFeatures.tenantsFile), "",
      "YAML file that maps certificate names and users to isolated namespaces with limits. Other callers are refused. SIGHUP reloads it.",
      .guarded),
    Row(
      "advertise-self", .bool(\.proxyFeatures.advertisesSelf), "false",
      "Return this proxy's advertised URLs as the member list over gRPC, JSON and the v2 API, so that clients that follow the list stay behind the proxy. Unless it is set, it is true if the proxy is readonly or has a namespace.",
      .restricts),
    Row(
      "serializable-ordering", .bool(\.proxyFeatures.ordersReads), "false",
      "Ensure that the revisions returned by serializable reads never decrease."),
    Row(
      "leasing-prefix", .text(\.proxyFeatures.leasingPrefix), "",
      "Key prefix for ownership records, which let a proxy serve linearizable reads of the keys it owns without contacting a member. The proxy writes under this prefix and holds a lease, even if it is readonly."
    ),
    Row(
      "mirror", .list(\.proxyFeatures.mirror.prefixes), "",
      "Comma-separated key prefixes to mirror, or 'all'. The proxy serves reads and watches of these keys from its local copy.",
      .restricts),
    Row(
      "mirror-max-bytes", .int(\.proxyFeatures.mirror.maxBytes), "8589934592",
      "Maximum disk space for the mirror, including five minutes of history."),
    Row(
      "mirror-user", .text(\.proxyFeatures.mirror.user), "",
      "NAME:PASSWORD of a user with read permission for the mirrored keys, if authentication is enabled."),
    Row(
      "mirror-password-file", .text(\.proxyFeatures.mirror.passwordFile), "",
      "File with the password of --mirror-user, which is then only a name. It is read again at each login."),
    Row(
      "stale", .text(\.proxyFeatures.mirror.stale), "never",
      "Maximum age of the data that the mirror serves while the cluster is unreachable: 'never' (serve none), 'always' (no limit) or a duration such as '10m'."
    ),
    Row(
      "cache-credentials", .bool(\.proxyFeatures.mirror.cachesCredentials), "false",
      "Save a password hash and the permissions of each user of the mirror, so that they can authenticate and read during an outage."
    ),
    Row(
      "max-staleness", .duration(\.proxyFeatures.mirror.maxStaleness), "10s",
      "Maximum staleness of a serializable read from the mirror."),
    Row(
      "drain-timeout", .duration(\.given.drain.timeout), "5s",
      "Maximum time that open requests and connections get to finish when the proxy stops or is upgraded.",
      [.reloads, .tcp]),
    Row(
      "drain-delay", .duration(\.given.drain.delay), "0s",
      "Time between SIGTERM and the start of the drain. The proxy keeps serving but fails /readyz, so that a load balancer moves away first.",
      [.reloads, .tcp]),
  ]
}
