import EtcdBase

extension Limits.Client {
  /// Checking a password is expensive, so calls that time out cause at most one check in this time.
  static var tokenReplacementTime: TimeSpan { .seconds(5) }
  /// Longest wait between attempts to connect. As grpc-go: backoff.DefaultConfig.
  package static var backoffSeconds: Double { 120.0 }
  /// Attempts of one unary call. As etcd 3.4: clientv3/options.go, defaultUnaryMaxRetries.
  static var attempts: Int { 100 }
  /// Wait after each round over a quorum of the endpoints, give or take a tenth.
  package static var retryInterval: TimeSpan { .milliseconds(25) }
  /// Calls that wait for a connection. More fail at once.
  package static var waitingCalls: Int { 16 * 1024 }
  /// Wait before a broken stream of watches or lease renewals is opened again.
  static var streamRetryInterval: TimeSpan { .milliseconds(500) }
  /// Endpoints that failed are connected to once more for this long, to learn why.
  static var endpointCheckTime: TimeSpan { .seconds(1) }
  /// How long the other addresses of a name may take for a handshake with the join secret, once one has turned out not to use it.
  static var fallbackTime: TimeSpan { .milliseconds(500) }
  /// A long-lived client sends a late request to another endpoint after this time. The shortest lease has 1.3 s left at its renewal.
  static var hedgeDelay: TimeSpan { .milliseconds(300) }
  /// How often a long-lived client checks its connections.
  static var tickInterval: TimeSpan { .milliseconds(500) }
  /// The silence after which a connection with open calls is probed, and the same for an unused one.
  static var probeInterval: TimeSpan { .seconds(2) }
  static var idleProbeInterval: TimeSpan { .seconds(30) }
  /// The ticks that the reply to a probe may take.
  static var probeTicks: Int { 3 }
  /// The longest wait of a long-lived client between attempts to connect, while a call needs a connection. Go's client waits up to two
  /// minutes, but a service must be listed again within its TTL.
  static var longLivedBackoffSeconds: Double { 0.5 }
  /// The wait between attempts to connect while no call needs a connection.
  static var idleConnectInterval: TimeSpan { .seconds(5) }
  /// The wait after a refused login, while the password file may be about to change.
  static var loginRetryInterval: TimeSpan { .seconds(1) }
  static var passwordFileBytes: Int { 64 * 1024 }
  /// Largest page fetched from a member, such as its metrics.
  static var pageBytes: Int { 4 * 1024 * 1024 }
}

extension Limits.Mirror {
  /// After this long without a confirmation, a connection no longer proves that the leader is the same process.
  static var contactGap: TimeSpan { .seconds(3) }
}

extension Limits.Retry {
  /// During a pause, a client checks this often whether its TLS files have changed.
  static var fileCheckInterval: TimeSpan { .seconds(1) }
}
