/// What a proxy does besides forwarding. `etcd --proxy` and `etcd grpc-proxy` offer the same, each with flags of its own.
package struct ProxyFeatures: Sendable, Equatable {
  /// Only requests that read may pass.
  package var isReadOnly = false
  /// Clients share watches, lease renewals and replies to serializable reads.
  package var sharesCalls = false
  /// Put in front of every key of every v3 request. Empty: none.
  package var namespace = ""
  /// Clients of the namespace see only its own leases, and cannot administer the cluster.
  package var isolatesNamespace: Bool = false
  /// Every member list names the proxy instead of the members.
  package var advertisesSelf: Bool = false
  /// Prefix of the keys by which proxies own other keys. Empty: they own none.
  package var leasingPrefix = ""
  /// No serializable read gets an older revision than a reply before.
  package var ordersReads = false
  package var mirror = MirrorSettings()
  package var preference = EndpointSettings()

  package init() {}

  /// The proxy has to look into gRPC calls.
  package var handlesCalls: Bool {
    sharesCalls || !namespace.isEmpty || !leasingPrefix.isEmpty || ordersReads || mirror.isOn
  }

  /// A call must not reach a member as it came: it would miss the namespace, or bypass the owner of a key.
  package var changesCalls: Bool { !namespace.isEmpty || !leasingPrefix.isEmpty }
  /// A client that followed the real member list would leave an isolated namespace.
  package var hidesMembers: Bool { advertisesSelf || isolatesNamespace }

  /// Why the features cannot be used; nil if they can.
  func fault(flagPrefix: String) -> String? {
    if isolatesNamespace, namespace.isEmpty {
      return "--\(flagPrefix)namespace-isolation requires --\(flagPrefix)namespace"
    }
    return mirror.fault(flagPrefix: flagPrefix)
  }

  static let helpOfNamespace = "Prefix added to all keys in all requests."
  static let helpOfIsolation: String =
    "Hide the leases of other namespaces, and reject cluster-wide operations: compaction, snapshots, maintenance, membership and user changes, and the v2 API."
  static let helpOfAdvertising: String =
    "Return this proxy's advertised URLs as the member list over gRPC, JSON and the v2 API, so that clients that follow the list stay behind the proxy."
  static let helpOfOrdering =
    "Ensure that the revisions returned by serializable reads never decrease."
  static let helpOfLeasing =
    "Key prefix for ownership records, which let a proxy serve linearizable reads of the keys it owns without contacting a member. The proxy writes under this prefix and holds a lease, even if it is readonly."
}
