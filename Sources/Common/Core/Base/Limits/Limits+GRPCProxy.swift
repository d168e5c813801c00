extension Limits {
  /// The gRPC proxy (`etcd grpc-proxy`).
  package enum GRPCProxy {
    /// A call waits this long for a connection.
    package static var connectWaitTime: TimeSpan { .seconds(5) }
    /// The same while every endpoint has failed.
    package static var outageWaitTime: TimeSpan { .seconds(1) }
    /// Longest wait between attempts to connect to an endpoint. It is short, since many clients wait with the proxy.
    package static var failureWait: TimeSpan { .seconds(2) }
    /// Attempts of a read whose reply was older than one before, and of a renewal whose member went away.
    package static var readAttempts: Int { 5 }
    /// The shortest time between two attempts to open a shared stream.
    package static var streamRetryInterval: TimeSpan { .milliseconds(100) }
    /// A progress request without a reply for this long is repeated.
    package static var progressReplyTime: TimeSpan { .milliseconds(500) }
    /// Progress requests of one stream that wait. Further ones share their replies.
    package static var owedProgressReplies: Int { 1_024 }
    /// Wait before the proxy registers again (`--resolver-prefix`).
    package static var registrationRetryInterval: TimeSpan { .seconds(1) }
    /// Watches of one client stream. Another one is refused. A member bounds them by memory only.
    package static var watchesPerStream: Int { 100_000 }
    /// Memory of a watch without its keys.
    package static var watchOverheadBytes: Int { 256 }
    /// A watch's keys count this many times: in the tables, and twice on their way to the member. So the proxy reaches its own
    /// memory limit before a member would end the stream that all clients share.
    package static var watchKeyCopies: Int { 3 }
    /// Keys and range ends up to this size together may enter the tables of the cache and of leasing, which bound only their
    /// number of rows. Requests with longer ones go to a member.
    package static var trackedKeyBytes: Int { 1_024 }
    /// Leases with a renewal under way or remembered. A stream that renews another one ends.
    package static var trackedLeases: Int { 500_000 }
    /// Memory of a renewal that waits for its reply.
    package static var renewalBytes: Int { 128 }
    /// Time to fetch a member's metrics. Prometheus waits ten seconds, and the proxy's own must reach it in any case.
    package static var scrapeTimeout: TimeSpan { .seconds(3) }
    /// Largest page of a member's metrics. With `--metrics=extensive` it has less than a tenth of this.
    package static var scrapeBytes: Int { 16 * 1024 * 1024 }
    /// Scrapes that wait for one fetch, each with a copy of the proxy's own page.
    package static var waitingScrapes: Int { 64 }
    /// Events in one message to a client that accepts fragments. As etcd 3.4: `--max-request-bytes` and gRPC's
    /// overhead.
    package static var fragmentBytes: Int { 2 * 1024 * 1024 }
    /// Keep-alives of one client stream without a reply. While there are more, the client is not read.
    package static var keepAlivesPerStream: Int { 1_024 }
    /// Leases whose last renewal is remembered, so that several clients share it. Renewals of others are forwarded one
    /// by one.
    package static var rememberedLeases: Int { Aging.room(2, of: 100_000) }
    /// The proxy does not see a lease expire, so it empties a full table, at most this often. Leases in use return with their next renewal.
    package static var leasePurgeInterval: TimeSpan { .seconds(60) }
    /// Cached replies. As etcd 3.4: proxy/grpcproxy/cache/store.go, DefaultMaxEntries.
    package static var cachedReplies: Int { Aging.room(8, of: 2_048) }
    /// Bytes of all cached replies.
    package static var cachedBytes: Int { 32 * 1024 * 1024 }
    /// Largest cached reply. Larger ones are fetched each time.
    package static var cachedReplyBytes: Int { 256 * 1024 }
    /// Ranges with cached replies. Each is watched at a member.
    package static var cachedRanges: Int { Aging.room(2, of: 1_024) }
    /// Ranges requested once. A range is watched and cached when it is requested again.
    package static var rememberedRanges: Int { Aging.room(8, of: 4_096) }
    /// A cached reply is fetched anew after this time even if nothing changed, since the client's permissions may have.
    package static var cacheTime: TimeSpan { .seconds(10) }
    /// Interval between checks whether members still serve callers without a name. After authentication was enabled,
    /// such callers may get shared replies for this long. The check is one small read, and only runs while something is
    /// shared.
    package static var accessCheckInterval: TimeSpan { .milliseconds(500) }
    /// Proxies in front of this one that are named in these checks. A loop over further ones does not show.
    package static var downstreamProxies: Int { 100 }
    /// They are forgotten after this time. Releases up to 0.4.0 may check only every 30 seconds.
    package static var downstreamProxyTime: TimeSpan { .seconds(100) }
  }
}
