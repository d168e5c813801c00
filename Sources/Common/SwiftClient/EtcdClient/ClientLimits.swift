/// The bounds and intervals of the library.
enum ClientLimits {
  /// A call fails over if its attempt has not connected, or had a reply, within this time. Two default election timeouts.
  static let patience: Duration = .seconds(2)
  /// With only one known address, calls with a short timeout must not replace their connection after each slow round trip.
  static let shortestPatience: Duration = .milliseconds(500)
  /// A single address may be a load balancer, so it gets as many attempts as a typical cluster has members.
  static let assumedBackends: Int = 3
  /// The shortest time between two replacements of a connection that works, but whose server refuses calls.
  static let reconnectionInterval: Duration = .milliseconds(250)
  /// The least and the most time that a new connection gets before a timeout replaces it.
  static let connectionTime: ClosedRange<Duration> = .milliseconds(300)...(.seconds(4))
  /// A write is not sent when less than this is left of its timeout.
  static func writeTime(of timeout: Duration) -> Duration { min(.milliseconds(250), timeout / 10) }
  /// The timeout of work that all copies of a client share, such as refreshing the token.
  static let backgroundTimeout: Duration = .seconds(10)
  /// Checking a password is expensive, so unanswered calls cause at most one check in this time.
  static let tokenRefreshInterval: Duration = .seconds(5)
  /// The most threads that the calls of all clients use. Each client uses one of them.
  static let callThreads: Int = 4
  /// The first and the longest pause between retries. The longest still lets a session with a TTL of five seconds retry several times.
  static let backoff: ClosedRange<Duration> = .milliseconds(20)...(.milliseconds(500))
  /// The longest pause after a refused password or certificate. Each attempt costs a member a password hash or a TLS handshake.
  static let refusalPause: Duration = .seconds(30)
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
  /// A connection is replaced after this many calls. It has 2^30 stream IDs, and SwiftNIO crashes when they run out.
  static let callsPerConnection: Int = 1_000_000_000
  /// As in Go's client. The size of a response is up to the request, for example to its limit.
  static let messageBytes: Int = Int(Int32.max)
  /// A write that times out may be reported as "no leader" too, but no server gives up on a write in less than five seconds. A faster
  /// reply is therefore a refusal.
  static let refusalTime: Duration = .seconds(1)
  /// The time for releasing a lock before that continues in the background, for revoking a lost lease, and for closing connections.
  static let cleanupTime: Duration = .seconds(2)
  /// A session ends after this share of its TTL. The rest allows for clock drift and gives the cancelled task time to stop.
  static let usableShareOfTTL: Double = 0.9
  /// Timers stop while the machine is suspended, so a session compares its expiry with the clock at least this often.
  static let expiryCheckInterval: Duration = .milliseconds(500)
  /// How long a waiter that gives up waits for the deletion of its key, which then continues in the background.
  static let withdrawalTime: Duration = .milliseconds(500)
  /// A lock's own key is watched after this time, so a lock that is held only briefly needs no stream.
  static let lockWatchDelay: Duration = .milliseconds(50)
  /// How long one attempt of an update may hold up the other updates of its key. Its closure may be waiting for one of them.
  static let updateTurn: Duration = .seconds(1)
  /// The longest pause of an update after a conflict with another client.
  static let conflictPause: Duration = .seconds(2)
  /// How long a session keeps looking for a lock key whose creation may still be in flight. Servers give up on a write much sooner.
  static let lateWriteTime: Duration = .seconds(60)
  /// A watch or a view checks at this interval that its stream has caught up with the cluster.
  static let watchCheckInterval: Duration = .seconds(2)
  /// With more streams than this, the interval of watches grows in proportion, which bounds their cost. That of views does not.
  static let checkedStreams: Int = 50
  /// The watches of a client that connect at the same time. Thousands at once would time out behind each other, and all start over.
  static let openingWatches: Int = 32
  /// A connection that receives this much, which is one full HTTP/2 frame, is making progress. Pings add up to far less.
  static let transferBytes: Int = 16_384
  /// The checks that begin within this time share one read.
  static let sharedReadAge: Duration = .milliseconds(500)
  /// The time between progress requests. It is longer than the 100 ms after which Go etcd serves a lagging watcher.
  static let progressInterval: Duration = .milliseconds(300)
  /// One interval and a failover, so that a single failed member does not count as an outage.
  static let viewConfirmationLifetime: Duration = .seconds(5)
  /// How long a new connection waits for DNS if it can use an earlier answer.
  static let repeatedLookupTime: Duration = .milliseconds(100)
  /// The time for the reply of one name server.
  static let dnsTimeout: Duration = .seconds(2)
  /// A shorter `refreshInterval` would keep the cluster or the name server busy.
  static let shortestRefreshInterval: Duration = .milliseconds(100)
  /// Longer durations are cut to this, so that no deadline overflows.
  static let longestWait: Duration = .seconds(365 * 86_400)
}
