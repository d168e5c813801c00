extension Limits {
  /// How all three proxies find, probe and leave their endpoints.
  package enum Upstream {
    /// The pause between probes of an endpoint that gets few requests. With the member list and the other checks, an idle proxy stays
    /// below one request a second for each member.
    package static var idleProbeInterval: TimeSpan { .seconds(2) }
    /// The same with a mirror, whose own reads take a share of that rate, and cause probes when they fail.
    package static var mirrorProbeInterval: TimeSpan { .seconds(5) }
    /// The same for an endpoint that is busy, late or has just become unhealthy.
    package static var shortestProbeInterval: TimeSpan { .milliseconds(250) }
    /// The same where each probe costs the member a proposal, or a rejected TLS handshake.
    package static var costlyProbeInterval: TimeSpan { .seconds(10) }
    /// An endpoint is busy with this many requests between two probes, so that frequent probes stay a fraction of its load.
    package static var busyRequests: Int { 8 }
    /// Wait before a failed endpoint is probed again. It doubles up to the failure wait.
    package static var firstRetryInterval: TimeSpan { .milliseconds(100) }
    /// A connection is silent if nothing arrives for this long after a request that needs no disk and no quorum.
    package static var silentTime: TimeSpan { .seconds(1) }
    /// An HTTP/2 connection with open calls gets such a request after this long without input.
    package static var quietTime: TimeSpan { .seconds(10) }
    /// The same without open calls. It keeps the flow alive in firewalls.
    package static var unusedTime: TimeSpan { .seconds(60) }
    /// A plain HTTP proxy gives up a connection that has been silent for this long, so that its clients can fail over.
    package static var silenceLimit: TimeSpan { .seconds(3) }
    /// Connections are given up when they have been silent or leaderless for this long while an endpoint did better. Members learn of a
    /// new leader, and resume after a pause, within much less.
    package static var abandonTime: TimeSpan { .milliseconds(1_500) }
    /// Requests to an endpoint that has been removed may go on for this long. Shared streams move to another member at once.
    package static var removalTime: TimeSpan { .seconds(30) }
    /// The host names of endpoints are looked up this often, unless an endpoint has failed.
    package static var lookupInterval: TimeSpan { .seconds(10) }
    /// The addresses of one name that are used. A cluster has far fewer members.
    package static var addressesPerName: Int { 32 }
    /// With `--join`, the member list is read this often, and after each failure or change in DNS.
    package static var joinRefreshInterval: TimeSpan { .seconds(15) }
  }
}
