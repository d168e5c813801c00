import EtcdBase

extension Limits {
  enum Tenants {
    /// Each proxy has the usage of all tenants measured every second.
    static var count: Int { 10_000 }
    /// Prefixes are part of every key, and of every measurement.
    static var prefixBytes: Int { 256 }
    /// Names are labels of metrics. This is the length of a Kubernetes object's name.
    static var nameBytes: Int { 253 }
    /// Keeps the products of costs and times far from an overflow.
    static var weight: Int { 1_000 }
    /// The default of `max-leases` and `max-watches`. A Kubernetes API server needs a few hundred of each.
    static var defaultLeasesAndWatches: Int { 10_000 }

    /// An older measurement is reported as missing. Measurements are a second apart, so one may be missed.
    static var usageAge: TimeSpan { .seconds(3) }
    /// Between two measurements, a proxy uses at most this fraction of the remaining quota, because other proxies use it too.
    static var headroomDivisor: Int { 16 }
    /// Keys, and their bytes, whose sizes one measurement asks for. This bounds the member's work.
    static var measuredKeys: Int { 1_024 }
    static var measuredKeyBytes: Int { 2 << 20 }
    /// Writes in progress may be counted twice, so a write that only they keep from fitting is checked this many times.
    static var quotaChecks: Int { 8 }

    /// The cost of any request in addition to its bytes.
    static var requestCostBytes: Int { 2 << 10 }
    /// The same for a range, whose size is unknown until it has been read.
    static var scanCostBytes: Int { 16 << 10 }
    /// A byte that is written costs as much as this many that are read, because every member receives, logs and stores it.
    static var writtenByteCost: Int { 8 }
    /// An unused rate is saved for this long, so that short bursts are not delayed.
    static var burstTime: TimeSpan { .seconds(1) }
    /// A request that takes longer is waiting for an election or for its client, and stops counting against the budget.
    static var occupiedTime: TimeSpan { .seconds(2) }
    /// Requests, and their bytes, that may wait in a lane. An API server has at most 600 requests in progress by default.
    static var queuedRequests: Int { 2_048 }
    static var queuedBytes: Int { 32 << 20 }
    /// Below the 34 seconds after which an API server gives up on a write.
    static var queueTime: TimeSpan { .seconds(30) }

    /// Tokens whose users are remembered. Go clients get a new token for every stream.
    static var knownTokens: Int { Aging.room(4, of: 65_536) }
    /// A longer token is invalid. A signed one has less than a kilobyte.
    static var tokenBytes: Int { 4_096 }
    /// After the first time, a token in use is looked up again in the background. After the second, its requests wait for that.
    static var tokenRefreshTime: TimeSpan { .seconds(5) }
    static var tokenExpiryTime: TimeSpan { .seconds(60) }
    /// Lookups in progress for one connection, so that a client with invented tokens holds up only itself.
    static var lookupsPerConnection: Int { 128 }
  }
}
