/// A restriction is complete by default: a namespace is isolated, and the member list of a restricted proxy does not lead clients past it.
///
/// The settings keep what the operator wrote, because a reload can change readonly mode while the namespace stays.
extension ProgramSettings where Self: CommonFlagOwner {
  /// - Parameter sharesLeases: a namespace is not isolated unless the operator asks for it.
  fileprivate func implyingRestrictions(flagPrefix: String, isReadOnly: Bool, sharesLeases: Bool) -> Self {
    let isolation: String = flagPrefix + "namespace-isolation"
    let advertising: String = flagPrefix + "advertise-self"
    let hasNamespace: Bool = !proxyFeatures.namespace.isEmpty
    var result: Self = self
    if hasNamespace, !sharesLeases, !isSet(isolation) {
      result.proxyFeatures.isolatesNamespace = true
      result.origins[isolation] = .derived(flagPrefix + "namespace")
    }
    // Isolation that the operator asks for includes the member list, even if a copy of the sample file says otherwise.
    let mustHideMembers: Bool = proxyFeatures.isolatesNamespace || proxyFeatures.hasTenants
    let hidesByDefault: Bool = (isReadOnly || hasNamespace) && !isSet(advertising)
    if mustHideMembers || hidesByDefault, !proxyFeatures.advertisesSelf {
      result.proxyFeatures.advertisesSelf = true
      result.origins[advertising] = .derived("the proxy's restrictions")
    }
    return result
  }
}

extension ProxyCommandLine {
  /// Kubernetes compacts through Go's gRPC proxy, whose namespaces therefore keep sharing the cluster.
  var withImpliedRestrictions: Self {
    implyingRestrictions(
      flagPrefix: "", isReadOnly: proxyFeatures.isReadOnly, sharesLeases: command.name == "grpc-proxy")
  }
}

extension Settings {
  var withImpliedRestrictions: Self {
    implyingRestrictions(flagPrefix: "proxy-", isReadOnly: proxy == "readonly", sharesLeases: false)
  }
}
