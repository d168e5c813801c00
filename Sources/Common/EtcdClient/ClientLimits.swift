/// The bounds and intervals of the library.
enum ClientLimits {
  /// An endpoint that has not connected, or replied to a read, within this time is left for another one. Two default election timeouts.
  static let patience: Duration = .seconds(2)
  /// The first and the longest pause between retries. The longest still lets a session with a TTL of five seconds retry several times.
  static let backoff: ClosedRange<Duration> = .milliseconds(20)...(.milliseconds(500))
  /// Servers close a connection that pings more often than every five seconds (`--grpc-keepalive-min-time`).
  static let pingInterval: Duration = .seconds(6)
  /// Together with the interval, a watch leaves a silent connection after ten seconds.
  static let pingTimeout: Duration = .seconds(4)
  /// The shortest time between two pings of the server. It stays below SwiftNIO's limit of 200 in 30 seconds.
  static let serverPingInterval: Duration = .milliseconds(250)
  /// An unused connection is not pinged, so it is closed before a firewall drops it silently.
  static let idleTime: Duration = .seconds(120)
  /// SwiftNIO opens at most 100 streams on a connection unless the server announces a limit, and Go etcd announces none. A further
  /// call would wait behind the others, and cancelling it there fails an assertion in debug builds of grpc-swift.
  static let streamsPerConnection: Int = 100
  /// As in Go's client. The size of a response is up to the request, for example to its limit.
  static let messageBytes: Int = Int(Int32.max)
  /// A write that times out may be reported as "no leader" too, but no server gives up on a write in less than five seconds. A faster
  /// reply is therefore a refusal.
  static let refusalTime: Duration = .seconds(1)
  /// The time for releasing a lock before that continues in the background, for revoking a lost lease, and for closing connections.
  static let cleanupTime: Duration = .seconds(2)
  /// A session ends after this share of its TTL. The rest allows for clock drift and gives the cancelled task time to stop.
  static let usableShareOfTTL: Double = 0.9
  /// How long a session keeps deleting a lock key whose creation may still be in flight. Servers give up on a write much sooner.
  static let lateWriteTime: Duration = .seconds(60)
  /// A view checks with one small read at this interval that it is not cut off.
  static let viewConfirmationInterval: Duration = .seconds(2)
  /// One interval and a failover, so that a single failed member does not count as an outage.
  static let viewConfirmationLifetime: Duration = .seconds(5)
  /// The time for the reply of one name server.
  static let dnsTimeout: Duration = .seconds(2)
  /// A shorter `refreshInterval` would keep the cluster or the name server busy.
  static let shortestRefreshInterval: Duration = .milliseconds(100)
  /// Longer durations are cut to this, so that no deadline overflows.
  static let longestWait: Duration = .seconds(365 * 86_400)
}

/// Exponential backoff with jitter.
struct Backoff {
  private var pause: Duration = ClientLimits.backoff.lowerBound

  mutating func next() -> Duration {
    defer { pause = min(pause * 2, ClientLimits.backoff.upperBound) }
    return pause * Double.random(in: 0.5...1)
  }
}
