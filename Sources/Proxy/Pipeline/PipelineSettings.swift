import EtcdConfig
import EtcdForwarding
import EtcdTelemetry

/// What the two command lines of the proxy decide.
package struct PipelineSettings {
  package let features: ProxyFeatures
  package let limits: MessageLimits
  /// `--host-whitelist` and `--cors`.
  package let access: AccessControl
  package let advertised: AdvertisedURLs
  package let hasConsole: Bool
  /// Nil in a bridge process, whose parent has locked the mirror. Members then answer in its place.
  package var mirrorDirectory: String?
  /// Otherwise members get only calls, `/version`, `/history` and the requests of the console.
  package var forwardsPages: Bool = true
  /// `/health` is the proxy's own, and `--host-whitelist` covers its status endpoints too.
  package var hasOwnHealth: Bool = false
  package var profiles: Pages?
  /// `--resolver-prefix` and `--resolver-ttl`.
  package var registration: (prefix: String, ttlSeconds: Int)?

  package init(
    _ features: ProxyFeatures, limits: MessageLimits, access: AccessControl, advertised: AdvertisedURLs,
    hasConsole: Bool,
    mirrorDirectory: String
  ) {
    (self.features, self.limits, self.access, self.advertised) = (features, limits, access, advertised)
    (self.hasConsole, self.mirrorDirectory) = (hasConsole, mirrorDirectory)
  }
}

extension PipelineSettings {
  var decodesAllJSON: Bool {
    features.changesCalls || features.mirror.isOn || features.ordersReads
      || features.handlesCalls && limits.restrictJSON
  }

  /// Members decode a path before they route it, so a proxy with any rule about paths must decide on the decoded one.
  var normalizesPaths: Bool { features.handlesCalls || features.isReadOnly || features.hidesMembers }
}
