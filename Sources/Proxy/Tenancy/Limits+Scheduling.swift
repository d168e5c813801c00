import EtcdBase

extension Limits {
  enum Scheduling {
    /// The smallest budget. This much work, about 64 gets, does not delay another request noticeably.
    static var leastBudgetBytes: Int { 128 << 10 }
    /// The largest budget. It is enough to saturate a cluster, even over a slow link.
    static var mostBudgetBytes: Int { 64 << 20 }
    /// Without late requests, the budget doubles in about this time after a cut, and recovers fully in four times as long.
    static var growthTime: TimeSpan { .seconds(1) }
    /// A stall can extend that time up to this.
    static var longestGrowthTime: TimeSpan { .seconds(5) }
    /// It also grows by this factor for each timely request, so that the rare outliers among many requests do not keep it small.
    static var timelyGrowth: Double { 1.002 }
    /// One late request reduces the budget by a factor in this range. The cause may have been a slow disk or an election.
    static var cuts: ClosedRange<Double> { 0.25...0.95 }
    /// A tenant with at least this fraction of the busiest tenant's load has its fair share.
    static var fairLoad: Double { 0.95 }
    /// Loads are averaged over this time, which spans many batches of replies.
    static var loadTime: TimeSpan { .milliseconds(100) }

    /// Added to every latency target. Waking a thread on a busy machine can take this long.
    static var jitter: TimeSpan { TimeSpan(nanoseconds: 500_000) }
    /// A latency target is the average of about this many samples.
    static var targetSamples: Int { 128 }
    /// Under lasting load, a target that is too high falls within about this time.
    static var targetAge: TimeSpan { .seconds(10) }
    /// After this time at the smallest budget, the work that was admitted before has ended.
    static var drainTime: TimeSpan { .milliseconds(500) }
    /// A tenant with no more requests than this is nearly idle. Throttling a busy one for it would waste most of the capacity.
    static var idleRequestsPerSecond: Int { 2 }
    /// Its requests may therefore exceed their target by this much.
    static var toleratedDelay: TimeSpan { .milliseconds(100) }

    /// What a revision takes in the store apart from its key and value.
    static var revisionBytes: Int { 64 }
    /// A compaction makes a member read the records of all tenants.
    static var compactionCostBytes: Int { 1 << 20 }
  }
}
