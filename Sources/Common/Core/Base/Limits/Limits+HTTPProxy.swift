extension Limits {
  /// The HTTP proxy (`--proxy on` or `readonly`), and the forwarding that both proxies share.
  package enum HTTPProxy {
    /// Attempts of one request, over all endpoints and dead connections.
    package static var attempts: Int { 16 }
    /// The longest message that a proxy buffers unless a flag says otherwise. It is the largest that etcd recommends for
    /// `--max-request-bytes`, so that the members' own limit decides.
    package static var messageBytes: Int { 10 * 1024 * 1024 + Limits.Request.grpcOverheadBytes }
    /// An endpoint that serves only gRPC is probed over HTTP this rarely, because Go etcd logs each attempt.
    package static var httpRetryInterval: TimeSpan { .seconds(30) }
    /// Streams that require a leader end when the proxy has reached none for this long. It outlasts an election or a quick restart.
    package static var leaderlessTime: TimeSpan { .seconds(4) }
    /// A token that a client has used reaches the other members this much later, well within any useful `--auth-token-ttl`.
    package static var tokenRefreshInterval: TimeSpan { .seconds(1) }
    /// Tokens that each member receives in one such interval. This bounds the load that the proxy adds.
    package static var refreshedTokens: Int { 128 }
    /// Tokens that wait for their turn. The last one gets it after less than half of the default TTL.
    package static var waitingTokens: Int { 16 * 1024 }
    /// The share of one client address, so that invented tokens cannot displace those of other clients.
    package static var waitingTokensPerClient: Int { 1024 }
    /// A simple token has 16 letters and a Raft index. Longer tokens are signed, and using them does not extend them.
    package static var simpleTokenBytes: Int { 64 }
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
    /// An endpoint is tried with HTTP/2 again this long after such a connection could not be made.
    package static var http2FailureInterval: TimeSpan { .seconds(1) }
    /// A silent HTTP/2 connection with open calls is pinged after this time. Members accept a ping every five seconds.
    package static var pingInterval: TimeSpan { .seconds(30) }
    /// Time for the reply to a ping.
    package static var pingTimeout: TimeSpan { .seconds(10) }
    /// Time for the reply to a health probe, and then for a connection.
    package static var probeTimeout: TimeSpan { .seconds(2) }
    /// Time to read the list of members from one peer URL. As etcd 3.4: etcdserver/cluster_util.go.
    package static var memberListTimeout: TimeSpan { .seconds(10) }
    /// Wait before the list of members is read again while none is known or none answered. Otherwise
    /// `--proxy-refresh-interval`.
    package static var memberListRetryInterval: TimeSpan { .seconds(1) }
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
  }
}
