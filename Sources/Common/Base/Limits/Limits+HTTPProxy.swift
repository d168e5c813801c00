extension Limits {
  /// The HTTP proxy (`--proxy on` or `readonly`). It streams requests of any size to a member, whose
  /// `--max-request-bytes` is the limit. A readonly proxy reads each transaction whole: `--max-request-bytes` and
  /// `Request.grpcOverheadBytes` is the largest that it accepts.
  package enum HTTPProxy {
    /// Attempts of one request, over all endpoints and dead connections.
    package static var attempts: Int { 16 }
    /// A request body up to this size is kept until some of it was sent, so that the request can go to another endpoint
    /// if the connection is dead.
    package static var replayedBodyBytes: Int { 64 * 1024 }
    /// Time for the TLS handshake with a member. `--proxy-dial-timeout` bounds connecting.
    package static var handshakeTime: TimeSpan { .seconds(5) }
    /// Idle connections kept for one endpoint. As etcd 3.4: proxy/httpproxy, DefaultMaxIdleConnsPerHost.
    package static var idleConnections: Int { 128 }
    /// An idle connection is kept for this long: shorter than a member keeps it, so that the proxy closes it.
    package static var idleTime: TimeSpan { .seconds(90) }
    /// Calls on one HTTP/2 connection to an endpoint before another one is opened. Many idle watches cost little there.
    package static var streamsPerConnection: Int { 2_000 }
    /// Uploads on one such connection. A member accepts as many of the largest requests from a connection and lets the
    /// others wait.
    package static var uploadsPerConnection: Int { 8 }
    /// Large or stalled replies on one such connection before another one is opened. A member writes in small pieces to
    /// a crowded connection.
    package static var largeRepliesPerConnection: Int { 4 }
    /// A reply is large if it brings more than this in a second.
    package static var largeReplyBytesPerSecond: Int { 256 * 1024 }
    /// An endpoint that speaks HTTP/1.1 only is tried with HTTP/2 again after this time: another program may be there.
    package static var http2RetryInterval: TimeSpan { .seconds(60) }
    /// The same after such a connection could not be made, or broke.
    package static var http2FailureInterval: TimeSpan { .seconds(1) }
    /// A silent HTTP/2 connection with open calls is pinged after this time. Members accept a ping every five seconds.
    package static var pingInterval: TimeSpan { .seconds(30) }
    /// Time for the reply to a ping.
    package static var pingTimeout: TimeSpan { .seconds(10) }
    /// Interval between health probes of an endpoint. A Go member answers them through its log, so they are rare.
    package static var probeInterval: TimeSpan { .seconds(10) }
    /// The same for an endpoint that reported that it is unhealthy.
    package static var unhealthyProbeInterval: TimeSpan { .seconds(1) }
    /// Time for the reply to a health probe, and then for a connection.
    package static var probeTimeout: TimeSpan { .seconds(2) }
    /// Probe an endpoint whose request gets no reply in this time, at most once per interval.
    package static var slowRequestTime: TimeSpan { .seconds(1) }
    /// Wait before a failed endpoint is tried again. It doubles up to `--proxy-failure-wait`.
    package static var firstRetryInterval: TimeSpan { .milliseconds(100) }
    /// Time to read the list of members from one peer URL. As etcd 3.4: etcdserver/cluster_util.go.
    package static var memberListTimeout: TimeSpan { .seconds(10) }
    /// Wait before the list of members is read again while none is known or none answered. Otherwise
    /// `--proxy-refresh-interval`.
    package static var memberListRetryInterval: TimeSpan { .seconds(1) }
    /// Interval between fetches of the member list while it has a learner, so that a promotion is noticed soon.
    package static var learnerRefreshInterval: TimeSpan { .seconds(2) }
    /// A JSON error up to this size is held back until it is known whether a learner or a witness refused the call.
    package static var heldErrorBytes: Int { 1_024 }
    /// A request up to this size that the proxy holds in full is covered by the fixed cost of its stream.
    package static var uncountedRequestBytes: Int { 1_024 }
    /// A member's verdict on a `Host` holds this long. Its `--host-whitelist` changes only with a restart.
    package static var hostVerdictTime: TimeSpan { .seconds(10) }
    /// Hosts whose verdicts are remembered, and that are being checked. Clients know a proxy by only a few names.
    package static var checkedHosts: Int { 256 }
    /// The longest name in DNS.
    package static var hostBytes: Int { 255 }
    /// Largest `proxy/cluster` file that is read.
    package static var clusterFileBytes: Int { 1024 * 1024 }
    /// Time for open requests and connections after the signal to stop, in every proxy and in the TCP gateway. Watches
    /// end at once.
    package static var drainTime: TimeSpan { .seconds(5) }
  }
}
