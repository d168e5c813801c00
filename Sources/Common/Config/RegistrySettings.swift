import EtcdBase

/// How the first members find each other by a token in v3 keys of another cluster (`--discovery-endpoints`).
///
/// As etcd 3.6: server/etcdserver/api/v3discovery and client/v3/config.go, ConfigSpec.
package struct RegistrySettings: Hashable, Sendable {
  /// Empty: not used.
  package var endpoints: [String] = []
  package var token = ""
  package var dialTimeout = TimeSpan.zero
  package var requestTimeout = TimeSpan.zero
  package var keepAliveTime = TimeSpan.zero
  package var keepAliveTimeout = TimeSpan.zero
  /// Without certificates, call endpoints without a scheme in clear text.
  package var isInsecure = false
  package var skipsVerification = false
  package var certificateFile = ""
  package var keyFile = ""
  package var trustedCAFile = ""
  /// `name` or `name:password`.
  package var user = ""
  package var password = ""

  /// A setting that has no meaning without `endpoints`, or with `--discovery-proxy`.
  var isUsed: Bool {
    !endpoints.isEmpty
      || [token, certificateFile, keyFile, trustedCAFile, user, password].contains { !$0.isEmpty }
  }

  /// The keys of 3.6's map `discovery-config` in the configuration file, and the flags that they stand for.
  static let fileKeys = [
    "token": "discovery-token",
    "client.endpoints": "discovery-endpoints",
    "client.dial-timeout": "discovery-dial-timeout",
    "client.request-timeout": "discovery-request-timeout",
    "client.keepalive-time": "discovery-keepalive-time",
    "client.keepalive-timeout": "discovery-keepalive-timeout",
    "client.secure.insecure-transport": "discovery-insecure-transport",
    "client.secure.insecure-skip-tls-verify": "discovery-insecure-skip-tls-verify",
    "client.secure.cert": "discovery-cert",
    "client.secure.key": "discovery-key",
    "client.secure.cacert": "discovery-cacert",
    "client.auth.username": "discovery-user",
    "client.auth.password": "discovery-password",
  ]
}

extension MemberFlag {
  static let registryFlags: [MemberFlag] = [
    MemberFlag(
      "discovery-token", .text(\.registry.token), "", .clustering,
      "Token for v3 discovery, which bootstraps the cluster through another etcd cluster. Requires --discovery-endpoints. Since 3.6."
    ),
    MemberFlag(
      "discovery-endpoints", .list(\.registry.endpoints), "", .clustering,
      "Comma-separated client URLs of the discovery cluster. Since 3.6."),
    MemberFlag(
      "discovery-dial-timeout", .duration(\.registry.dialTimeout), "2s", .clustering,
      "Timeout for each attempt to connect to the discovery cluster. With 0, only --discovery-request-timeout applies. Since 3.6."
    ),
    MemberFlag(
      "discovery-request-timeout", .duration(\.registry.requestTimeout), "5s", .clustering,
      "Timeout after which a request to the discovery cluster is retried. Since 3.6."),
    MemberFlag(
      "discovery-keepalive-time", .duration(\.registry.keepAliveTime), "2s", .clustering,
      "Idle time after which the discovery cluster is sent a keepalive ping. Since 3.6."),
    MemberFlag(
      "discovery-keepalive-timeout", .duration(\.registry.keepAliveTimeout), "6s", .clustering,
      "Time to wait for the discovery cluster to acknowledge a keepalive ping. Since 3.6."),
    MemberFlag(
      "discovery-insecure-transport", .bool(\.registry.isInsecure), "true", .clustering,
      "Connect to the discovery cluster without TLS unless certificate files are set. Since 3.6."),
    MemberFlag(
      "discovery-insecure-skip-tls-verify", .bool(\.registry.skipsVerification), "false", .clustering,
      "Skip verification of the discovery cluster's certificates. For testing only. Since 3.6."),
    MemberFlag(
      "discovery-cert", .text(\.registry.certificateFile), "", .clustering,
      "Client certificate (PEM) for the discovery cluster. Since 3.6."),
    MemberFlag(
      "discovery-key", .text(\.registry.keyFile), "", .clustering,
      "Private key (PEM) of --discovery-cert. Since 3.6."),
    MemberFlag(
      "discovery-cacert", .text(\.registry.trustedCAFile), "", .clustering,
      "CA certificates (PEM) used to verify the discovery cluster. Since 3.6."),
    MemberFlag(
      "discovery-user", .text(\.registry.user), "", .clustering,
      "User for the discovery cluster, as NAME or NAME:PASSWORD. Since 3.6."),
    MemberFlag(
      "discovery-password", .text(\.registry.password), "", .clustering,
      "Password for --discovery-user, if that flag does not include one. Since 3.6."),
  ]
}
