import EtcdBase
import EtcdSettings

extension Limits {
  package enum Outage {
    /// An outage begins after this long without an answer. With the default timeouts, an election takes one to two seconds.
    package static var time: TimeSpan { .seconds(3) }
    /// How often the verdict is reviewed while a question is unanswered.
    static var reviewInterval: TimeSpan { .milliseconds(100) }
    /// A longer gap between two reviews shows that the proxy itself was paused.
    static var pauseTime: TimeSpan { .seconds(1) }
    /// Until an outage has lasted this long, it may be a slow election, so linearizable reads still wait at a member that responds.
    package static var longestElection: TimeSpan { .seconds(10) }
  }

  /// The HTTP proxy (`--proxy on` or `readonly`), and the forwarding that both proxies share.
  package enum HTTPProxy {
    /// Attempts of one request, over all endpoints and dead connections.
    package static var attempts: Int { 16 }
    /// An endpoint that serves only gRPC is probed over HTTP this rarely, because Go etcd logs each attempt.
    static var httpRetryInterval: TimeSpan { .seconds(30) }
    /// A token that a client has used reaches the other members this much later, well within any useful `--auth-token-ttl`.
    static var tokenRefreshInterval: TimeSpan { .seconds(1) }
    /// Tokens that each member receives in one such interval. This bounds the load that the proxy adds.
    static var refreshedTokens: Int { 128 }
    /// Tokens that wait for their turn. The last one gets it after less than half of the default TTL.
    static var waitingTokens: Int { 16 * 1024 }
    /// The share of one client address, so that invented tokens cannot displace those of other clients.
    static var waitingTokensPerClient: Int { 1024 }
    /// A simple token has 16 letters and a Raft index. Longer tokens are signed, and using them does not extend them.
    static var simpleTokenBytes: Int { 64 }
    /// Time for the TLS handshake with a member. `--proxy-dial-timeout` bounds connecting.
    static var handshakeTime: TimeSpan { .seconds(5) }
    /// Idle connections kept for one endpoint. As etcd 3.4: proxy/httpproxy, DefaultMaxIdleConnsPerHost.
    static var idleConnections: Int { 128 }
    /// An idle connection is kept for this long: shorter than a member keeps it, so that the proxy closes it.
    static var idleTime: TimeSpan { .seconds(90) }
    /// Calls on one HTTP/2 connection to an endpoint before another one is opened. Many idle watches cost little there.
    static var streamsPerConnection: Int { 2_000 }
    /// Uploads on one such connection. A member accepts as many of the largest requests from a connection and lets the
    /// others wait.
    static var uploadsPerConnection: Int { 8 }
    /// Large or stalled replies on one such connection before another one is opened. A member writes in small pieces to
    /// a crowded connection.
    static var largeRepliesPerConnection: Int { 4 }
    /// An endpoint is tried with HTTP/2 again this long after such a connection could not be made.
    static var http2FailureInterval: TimeSpan { .seconds(1) }
    /// A silent HTTP/2 connection with open calls is pinged after this time. Members accept a ping every five seconds.
    static var pingInterval: TimeSpan { .seconds(30) }
    /// Time for the reply to a ping.
    static var pingTimeout: TimeSpan { .seconds(10) }
    /// Time for the reply to a health probe, and then for a connection.
    package static var probeTimeout: TimeSpan { .seconds(2) }
    /// Time to read the list of members from one peer URL. As etcd 3.4: etcdserver/cluster_util.go.
    static var memberListTimeout: TimeSpan { .seconds(10) }
    /// Wait before the list of members is read again while none is known or none answered. Otherwise
    /// `--proxy-refresh-interval`.
    static var memberListRetryInterval: TimeSpan { .seconds(1) }
    /// Largest `proxy/cluster` file that is read.
    static var clusterFileBytes: Int { 1024 * 1024 }
  }

  /// How a proxy avoids a member that is late.
  package enum Lateness {
    /// A response is never overdue before the usual time plus this. A busy machine delays a process by several milliseconds.
    static var margin: TimeSpan { .milliseconds(20) }
    /// The time that is allowed before there is a measurement. It is enough for a round trip between continents.
    static var firstEstimate: TimeSpan { .milliseconds(250) }
    /// Without responses for this long, half of what an estimate exceeds the round-trip time by is dropped.
    static var estimateHalfLife: TimeSpan { .seconds(5) }
    /// A member that has answered no linearizable read for this long counts as leaderless. A few slow fsyncs take less.
    static var unservedTime: TimeSpan { .seconds(5) }
    /// Overdue requests are examined this often.
    static var reviewInterval: TimeSpan { .milliseconds(10) }
    /// Overdue requests cause at most one challenge of an endpoint in this time, and one question about it to the others.
    static var challengeInterval: TimeSpan { .milliseconds(100) }
    /// Watches move, and large lists are hedged, after a stall this long. Both cost the next member much work. A request that is
    /// this late starts a `ReadTest`.
    static var lastingStall: TimeSpan { .milliseconds(250) }
    /// A request, a stall or a pause in a watch's events is followed closely for this long. Then the checks of every second suffice.
    static var attentionTime: TimeSpan { .seconds(3) }
    /// The hedges of reads at a late member: 1% of the reads. They are saved up, because all readers need one at the same moment.
    package static var lateHedges: (readsEach: Int, initial: Int, saved: Int) { (100, 64, 4_096) }
    /// The hedges that test whether a member is slower than the others: 0.5% of the reads. The lower half of this budget is kept for reads
    /// that have waited for `lastingStall`.
    package static var trialHedges: (readsEach: Int, initial: Int, saved: Int) { (200, 4, 8) }
  }

  /// How a proxy prefers near members.
  enum Distance {
    /// Round trips that differ by up to this share count as equal, so that their members share the load.
    static var equalPercent: Int64 { 25 }
    /// Open streams move only for a larger difference, so that they cannot move back and forth.
    static var streamPercent: Int64 { 100 }
    /// Streams leave an endpoint at most once in this time, and only for one that has not failed within it.
    static var streamInterval: TimeSpan { .seconds(10) }
    /// The pause between the first probes of an endpoint, until its distance is known.
    static var firstProbeInterval: TimeSpan { .milliseconds(25) }
    /// An endpoint is overloaded if its requests take this many times as long as another's. Two round trips are normal at a follower.
    static var overloadFactor: Int64 { 3 }
  }

  /// A proxy's requests to the members on behalf of its tenants.
  enum LedgerCall {
    /// For all attempts together. It is longer than a member waits for the first scan of a prefix.
    static var time: TimeSpan { .seconds(5) }
    /// The usage of 10,000 tenants takes less than half of this.
    static var replyBytes: Int { 1 << 20 }
  }
}

extension Limits.GRPCProxy {
  /// A call waits this long for a connection.
  package static var connectWaitTime: TimeSpan { .seconds(5) }
  /// The same during an outage.
  static var outageWaitTime: TimeSpan { .seconds(1) }
  /// Proxies in front of this one that are named in these checks. A loop over further ones does not show.
  static var downstreamProxies: Int { 100 }
  /// They are forgotten after this time. A proxy that still leads here repeats its check well before.
  static var downstreamProxyTime: TimeSpan { .seconds(100) }
}

extension Limits.ProxyHistory {
  /// Interval between checks of an endpoint whose answer can change on an open connection: a proxy, or a member without an identity.
  static var recheckInterval: TimeSpan { .seconds(1) }
  /// The same while the endpoint has no requests.
  static var idleRecheckInterval: TimeSpan { .seconds(4) }
  /// Wait before a verification that got no answer is repeated.
  static var retryInterval: TimeSpan { .milliseconds(100) }
  /// Interval between attempts to save the cluster's identity and members after a write has failed.
  static var saveRetryInterval: TimeSpan { .seconds(5) }
  /// A read of a verification is skipped when it has failed this often although the read before it succeeded.
  static var partialFailures: Int { 3 }
}

extension Limits.Upstream {
  /// A proxy with a mirror begins to serve after this time, even if its first SRV lookup has not ended.
  static var startLookupTime: TimeSpan { .seconds(2) }
  /// Requests to an endpoint that has been removed may go on for this long. Shared streams move to another member at once.
  static var removalTime: TimeSpan { .seconds(30) }
  /// The pause between probes of an endpoint that gets few requests. With the member list and the other checks, an idle proxy stays
  /// below one request a second for each member.
  package static var idleProbeInterval: TimeSpan { .seconds(2) }
  /// The same for an endpoint that is busy, late or has just become unhealthy.
  static var shortestProbeInterval: TimeSpan { .milliseconds(250) }
  /// The same where each probe costs the member a proposal, or a rejected TLS handshake.
  static var costlyProbeInterval: TimeSpan { .seconds(10) }
  /// An endpoint is busy with this many requests between two probes, so that frequent probes stay a fraction of its load.
  static var busyRequests: Int { 8 }
  /// Wait before a failed endpoint is probed again. It doubles up to the failure wait.
  static var firstRetryInterval: TimeSpan { .milliseconds(100) }
  /// A connection is silent if nothing arrives for this long after a request that needs no disk and no quorum.
  static var silentTime: TimeSpan { .seconds(1) }
  /// An HTTP/2 connection with open calls gets such a request after this long without input.
  static var quietTime: TimeSpan { .seconds(10) }
  /// The same without open calls. It keeps the flow alive in firewalls.
  static var unusedTime: TimeSpan { .seconds(60) }
  /// Connections are given up when they have been silent or leaderless for this long while an endpoint did better. Members learn of a
  /// new leader, and resume after a pause, within much less.
  static var abandonTime: TimeSpan { .milliseconds(1_500) }
  /// The host names of endpoints are looked up this often, unless an endpoint has failed.
  static var lookupInterval: TimeSpan { .seconds(10) }
  /// The addresses of one name that are used. A cluster has far fewer members.
  static var addressesPerName: Int { 32 }
}
