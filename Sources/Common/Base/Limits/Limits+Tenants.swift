extension Limits {
  package enum Tenants {
    /// Each proxy has the usage of all tenants measured every second.
    package static var count: Int { 10_000 }
    /// Prefixes are part of every key, and of every measurement.
    package static var prefixBytes: Int { 256 }
    /// Names are labels of metrics. This is the length of a Kubernetes object's name.
    package static var nameBytes: Int { 253 }
    /// Keeps the products of costs and times far from an overflow.
    package static var weight: Int { 1_000 }
    /// The default of `max-leases` and `max-watches`. A Kubernetes API server needs a few hundred of each.
    package static var defaultLeasesAndWatches: Int { 10_000 }

    /// An older measurement is reported as missing. Measurements are a second apart, so one may be missed.
    package static var usageAge: TimeSpan { .seconds(3) }
    /// Between two measurements, a proxy uses at most this fraction of the remaining quota, because other proxies use it too.
    package static var headroomDivisor: Int { 16 }
    /// Keys, and their bytes, whose sizes one measurement asks for. This bounds the member's work.
    package static var measuredKeys: Int { 1_024 }
    package static var measuredKeyBytes: Int { 2 << 20 }
    /// Writes in progress may be counted twice, so a write that only they keep from fitting is checked this many times.
    package static var quotaChecks: Int { 8 }

    /// The cost of any request in addition to its bytes. It lets a share hold 64 small requests.
    package static var requestCostBytes: Int { 2 << 10 }
    /// The same for a range, whose size is unknown until it has been read.
    package static var scanCostBytes: Int { 16 << 10 }
    /// A byte that is written costs as much as this many that are read, because every member receives, logs and stores it.
    package static var writtenByteCost: Int { 8 }
    /// The cost that a lane may have in progress while other tenants are active. Their requests wait behind at most this much.
    package static var shareBytes: Int { 128 << 10 }
    /// The same for a tenant that has the proxy to itself. It is enough to saturate a cluster.
    package static var soleShareBytes: Int { 16 << 20 }
    /// A request counts as at most this many shares. Larger ones also take longer, and would otherwise pay for their size twice.
    package static var sharesPerRequest: Int { 8 }
    /// A tenant counts as active for this long after a request, so that one with occasional requests is protected too.
    package static var activeTime: TimeSpan { .seconds(5) }
    /// Unused capacity is saved for this long, so that short bursts are not delayed. It also bounds a pause after costly requests.
    package static var burstTime: TimeSpan { .seconds(1) }
    /// A request that takes longer is waiting for an election or for its client, which uses no capacity.
    package static var chargedTime: TimeSpan { .milliseconds(250) }
    /// For the same reason, a request stops counting against its lane's share after this time.
    package static var occupiedTime: TimeSpan { .seconds(2) }
    /// Requests, and their bytes, that may wait in a lane. An API server has at most 600 requests in progress by default.
    package static var queuedRequests: Int { 2_048 }
    package static var queuedBytes: Int { 32 << 20 }
    /// Below the 34 seconds after which an API server gives up on a write.
    package static var queueTime: TimeSpan { .seconds(30) }

    /// Tokens whose users are remembered. Go clients get a new token for every stream.
    package static var knownTokens: Int { Aging.room(4, of: 65_536) }
    /// A longer token is invalid. A signed one has less than a kilobyte.
    package static var tokenBytes: Int { 4_096 }
    /// After the first time, a token in use is looked up again in the background. After the second, its requests wait for that.
    package static var tokenRefreshTime: TimeSpan { .seconds(5) }
    package static var tokenExpiryTime: TimeSpan { .seconds(60) }
    /// Lookups in progress for one connection, so that a client with invented tokens holds up only itself.
    package static var lookupsPerConnection: Int { 128 }
  }
}
