extension ProxyCommandLine {
  /// A restriction is complete by default: a namespace is isolated, and the member list of a restricted proxy does not lead clients past it.
  ///
  /// The settings keep what the operator wrote, because a reload can change readonly mode while the namespace stays.
  var withImpliedRestrictions: Self {
    let hasNamespace: Bool = !proxyFeatures.namespace.isEmpty
    var result: Self = self
    // Kubernetes compacts through Go's gRPC proxy, whose namespaces therefore keep sharing the cluster.
    if hasNamespace, command.name != "grpc-proxy", !isSet("namespace-isolation") {
      result.proxyFeatures.isolatesNamespace = true
      result.origins["namespace-isolation"] = .derived("namespace")
    }
    // Isolation that the operator asks for includes the member list.
    let mustHideMembers: Bool = proxyFeatures.isolatesNamespace || proxyFeatures.hasTenants
    let hidesByDefault: Bool = (proxyFeatures.isReadOnly || hasNamespace) && !isSet("advertise-self")
    if mustHideMembers || hidesByDefault, !proxyFeatures.advertisesSelf {
      result.proxyFeatures.advertisesSelf = true
      result.origins["advertise-self"] = .derived("the proxy's restrictions")
    }
    return result
  }
}
