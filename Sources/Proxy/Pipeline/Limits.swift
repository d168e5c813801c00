import EtcdBase
import EtcdUpstream

extension Limits.GRPCProxy {
  /// Wait before the proxy registers again (`--resolver-prefix`).
  static var registrationRetryInterval: TimeSpan { .seconds(1) }
}

extension Limits.HTTPProxy {
  /// Streams that require a leader end when the proxy has reached none for this long. It outlasts an election or a quick restart.
  static var leaderlessTime: TimeSpan { .seconds(4) }
  /// A member's verdict on a `Host` holds this long. Its `--host-whitelist` changes only with a restart.
  static var hostVerdictTime: TimeSpan { .seconds(10) }
  /// Hosts whose verdicts are remembered, and that are being checked. Clients know a proxy by only a few names.
  static var checkedHosts: Int { 256 }
  /// The longest name in DNS.
  static var hostBytes: Int { 255 }
}
