/// What a proxy does besides forwarding.
package struct ProxyFeatures: Sendable, Equatable {
  /// Only requests that read may pass.
  package var isReadOnly = false
  /// Clients share watches, lease renewals and replies to serializable reads.
  package var sharesCalls = false
  /// Put in front of every key of every v3 request. Empty: none.
  package var namespace = ""
  /// Clients of the namespace see only its own leases, and cannot administer the cluster.
  package var isolatesNamespace: Bool = false
  /// Members get the name in each client's certificate, and apply the permissions of that user.
  package var forwardsIdentity: Bool = false
  package var certificate: ProxyCertificate = .flags
  /// Maps callers to isolated namespaces. Empty: all clients share `namespace`.
  package var tenantsFile: String = ""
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
    sharesCalls || changesCalls || ordersReads || mirror.isOn
  }

  /// A call must not reach a member as it came: it would miss the namespace, or bypass the owner of a key.
  package var changesCalls: Bool { !namespace.isEmpty || !leasingPrefix.isEmpty || hasTenants }
  package var hasTenants: Bool { !tenantsFile.isEmpty }

  /// Why the features cannot be used; nil if they can.
  package var fault: String? {
    if isolatesNamespace, namespace.isEmpty {
      return "--namespace-isolation requires --namespace"
    }
    if hasTenants, !namespace.isEmpty {
      return "--tenants-file cannot be used with --namespace; each tenant has its own prefix"
    }
    if hasTenants, !leasingPrefix.isEmpty {
      return "--tenants-file cannot be used with a leasing prefix, whose records would be outside every quota"
    }
    return preference.fault ?? mirror.fault
  }
}
