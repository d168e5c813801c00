import EtcdBase
import EtcdForwarding
import EtcdSettings
import EtcdTelemetry
import EtcdUpstream

/// The part of a `ProxyConfiguration` that concerns the requests of clients.
package struct PipelineSettings: Sendable {
  package var features: ProxyFeatures = ProxyFeatures()
  package var limits: MessageLimits = MessageLimits(
    grpcRequest: Limits.HTTPProxy.messageBytes, jsonRequest: Limits.HTTPProxy.messageBytes,
    reply: Limits.Client.receiveBytes)
  /// `--host-whitelist` and `--cors`.
  package var access: AccessControl = AccessControl(ClientPortSettings())
  package var advertised: AdvertisedURLs = AdvertisedURLs(configured: [], listening: [])
  package var hasConsole: Bool = false
  /// Nil in a bridge process, whose parent has locked the mirror. Members then answer in its place.
  package var mirrorDirectory: String?
  /// Otherwise members get only calls, `/version`, `/history` and the requests of the console.
  package var forwardsPages: Bool = true
  /// `/health` is the proxy's own.
  package var hasOwnHealth: Bool { !forwardsPages }
  package var hasProfiles: Bool = false
  /// `GET /kv/` reads keys.
  package var servesKeys: Bool = false
  /// `--resolver-prefix` and `--resolver-ttl`.
  package var registration: (prefix: String, ttlSeconds: Int)?

  package init() {}
}

extension PipelineSettings {
  var servesJSON: Bool { forwardsPages || features.mirror.isOn || hasConsole }

  var decodesAllJSON: Bool {
    features.changesCalls || features.mirror.isOn || features.ordersReads
      || features.handlesCalls && limits.restrictJSON
  }

  /// Members decode a path before they route it, so a proxy with any rule about paths must decide on the decoded one.
  var normalizesPaths: Bool { features.handlesCalls || features.isReadOnly || features.advertisesSelf }
}
