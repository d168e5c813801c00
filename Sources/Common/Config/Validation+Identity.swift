extension Settings {
  /// Why the flags for forwarded identities do not fit together; nil if they do.
  var faultOfIdentity: String? {
    if !identityProxies.isEmpty, !clientTLS.requiresClientCertificate {
      return "--identity-proxies requires --client-cert-auth"
    }
    if identityProxies.contains("") { return "--identity-proxies contains an empty name" }
    if identityProxiesMayBeRoot, identityProxies.isEmpty {
      return "--identity-proxies-allow-root requires --identity-proxies"
    }
    return nil
  }
}
