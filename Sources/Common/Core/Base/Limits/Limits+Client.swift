extension Limits {
  /// The client library, which `etcdctl` and the gRPC proxy use.
  package enum Client {
    /// Largest request. As etcd 3.4: clientv3/options.go.
    package static var sendBytes: Int { 2 * 1024 * 1024 }
    /// Largest reply.
    package static var receiveBytes: Int { Int(Int32.max) }
    /// Checking a password is expensive, so calls that time out cause at most one check in this time.
    package static var tokenReplacementTime: TimeSpan { .seconds(5) }
    /// Time for one attempt to connect, TLS handshake included. As grpc-go: minConnectTimeout.
    package static var connectTimeout: TimeSpan { .seconds(20) }
    /// Longest wait between attempts to connect. As grpc-go: backoff.DefaultConfig.
    package static var backoffSeconds: Double { 120.0 }
    /// Shortest interval between keep-alive pings. Servers close connections that ping more often. As grpc-go:
    /// internal.KeepaliveMinPingTime.
    package static var pingInterval: TimeSpan { .seconds(10) }
    /// Attempts of one unary call. As etcd 3.4: clientv3/options.go, defaultUnaryMaxRetries.
    package static var attempts: Int { 100 }
    /// Wait after each round over a quorum of the endpoints, give or take a tenth.
    package static var retryInterval: TimeSpan { .milliseconds(25) }
    /// Calls that wait for a connection. More fail at once.
    package static var waitingCalls: Int { 16 * 1024 }
    /// Wait before a broken stream of watches or lease renewals is opened again.
    package static var streamRetryInterval: TimeSpan { .milliseconds(500) }
    /// Finished call objects that a connection keeps for reuse.
    package static var pooledCalls: Int { 64 }
    /// Endpoints that failed are connected to once more for this long, to learn why.
    package static var endpointCheckTime: TimeSpan { .seconds(1) }
    /// Largest page fetched from a member, such as its metrics.
    package static var pageBytes: Int { 4 * 1024 * 1024 }
  }
}
