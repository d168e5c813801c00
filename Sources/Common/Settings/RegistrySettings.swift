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

  package init() {}

  /// A setting that has no meaning without `endpoints`, or with `--discovery-proxy`.
  var isUsed: Bool {
    !endpoints.isEmpty
      || [token, certificateFile, keyFile, trustedCAFile, user, password].contains { !$0.isEmpty }
  }

  /// The keys of 3.6's map `discovery-config` in the configuration file, and the flags that they stand for.
  package static let fileKeys = [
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
