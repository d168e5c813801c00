import EtcdBase
import EtcdSettings

extension Limits.Discovery {
  /// Largest reply of a discovery service. 64 registrations need a few kilobytes.
  package static var replyBytes: Int { 1024 * 1024 }
  /// Time for one request. Waiting for the other members has no bound. As etcd 3.4: client/client.go,
  /// DefaultRequestTimeout.
  static var requestTimeout: TimeSpan { .seconds(5) }
  /// The wait between attempts doubles this often: 2 s, 4 s ... 256 s. As etcd 3.4: v2discovery/discovery.go.
  static var retryDoublings: Int { 8 }
  /// Between an empty poll and the next, so that a service that ends each poll at once is not flooded.
  static var pollPause: TimeSpan { .milliseconds(100) }
  /// A query that fails after this time has had no reply. `/etc/resolv.conf` allows no shorter timeout than a second.
  static var shortestQueryTimeout: TimeSpan { .milliseconds(900) }
  /// Wait before SRV records are read again while a target cannot be resolved.
  static var srvRetryInterval: TimeSpan { .seconds(1) }
  /// SRV records are read again after their time to live, within these bounds. A zone with a time of 0 is not
  /// flooded, and one with a week can still move.
  static var shortestRecordTime: TimeSpan { .seconds(1) }
  static var longestRecordTime: TimeSpan { .seconds(3600) }
  /// After a failed look-up the wait doubles up to this.
  package static var failedRecordTime: TimeSpan { .seconds(10) }
  /// Time to connect to an endpoint that DNS names, TLS handshake included, before it is used. As etcd 3.4:
  /// pkg/transport/tls.go, ValidateSecureEndpoints.
  static var endpointCheckTime: TimeSpan { .seconds(5) }
  /// Interval between checks of the endpoints that failed.
  static var endpointCheckInterval: TimeSpan { .seconds(10) }
}

extension Limits.Join {
  /// The time between lookups of the name. Record TTLs are ignored, because the resolver's cache applies them.
  static var lookupInterval: TimeSpan { .seconds(1) }
  /// A discovery service is shared by many clusters, so it is asked less often than DNS.
  static var registrationInterval: TimeSpan { .seconds(5) }
  /// The TTL of a registration at a discovery service. It survives a few failed renewals.
  static var registrationSeconds: Int { 30 }
}
