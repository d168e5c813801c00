extension Limits {
  /// Discovery services and DNS discovery.
  package enum Discovery {
    /// Members of a discovered cluster. Seven are advised. A larger size is a typing error, for which 3.4 would wait
    /// forever.
    package static var members: Int { 64 }
    /// Largest reply of a discovery service. 64 registrations need a few kilobytes.
    package static var replyBytes: Int { 1024 * 1024 }
    /// Time for one request. Waiting for the other members has no bound. As etcd 3.4: client/client.go,
    /// DefaultRequestTimeout.
    package static var requestTimeout: TimeSpan { .seconds(5) }
    /// The wait between attempts doubles this often: 2 s, 4 s ... 256 s. As etcd 3.4: v2discovery/discovery.go.
    package static var retryDoublings: Int { 8 }
    /// Largest reply of a name server: what its length field over TCP can say.
    package static var dnsReplyBytes: Int { 65_535 }
    /// Aliases (CNAME) followed from a name to its records.
    package static var dnsAliases: Int { 8 }
    /// Wait before SRV records are read again while a target cannot be resolved.
    package static var srvRetryInterval: TimeSpan { .seconds(1) }
    /// SRV records are read again after their time to live, within these bounds. A zone with a time of 0 is not
    /// flooded, and one with a week can still move.
    package static var shortestRecordTime: TimeSpan { .seconds(1) }
    package static var longestRecordTime: TimeSpan { .seconds(3600) }
    /// After a failed look-up the wait doubles up to this.
    package static var failedRecordTime: TimeSpan { .seconds(10) }
    /// Time to connect to an endpoint that DNS names, TLS handshake included, before it is used. As etcd 3.4:
    /// pkg/transport/tls.go, ValidateSecureEndpoints.
    package static var endpointCheckTime: TimeSpan { .seconds(5) }
    /// Interval between checks of the endpoints that failed.
    package static var endpointCheckInterval: TimeSpan { .seconds(10) }
  }
}
