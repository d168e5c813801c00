extension Limits {
  /// How a proxy avoids a member that is late.
  package enum Lateness {
    /// A response is never overdue before the usual time plus this. A busy machine delays a process by several milliseconds.
    package static var margin: TimeSpan { .milliseconds(20) }
    /// The time that is allowed before there is a measurement. It is enough for a round trip between continents.
    package static var firstEstimate: TimeSpan { .milliseconds(250) }
    /// Overdue requests are examined this often.
    package static var reviewInterval: TimeSpan { .milliseconds(10) }
    /// Overdue requests cause at most one challenge of an endpoint in this time, and one question about it to the others.
    package static var challengeInterval: TimeSpan { .milliseconds(100) }
    /// Watches move, and large lists are hedged, after a stall this long. Both cost the next member much work.
    package static var lastingStall: TimeSpan { .milliseconds(250) }
    /// A request, a stall or a pause in a watch's events is followed closely for this long. Then the checks of every second suffice.
    package static var attentionTime: TimeSpan { .seconds(3) }
    /// After a large reply, any list counts as large for this long.
    package static var largeReplyMemory: TimeSpan { .seconds(30) }
    /// The hedges of reads at a late member: 1% of the reads. They are saved up, because all readers need one at the same moment.
    package static var lateHedges: (readsEach: Int, initial: Int, saved: Int) { (100, 64, 4_096) }
    /// The hedges that test whether a member is slower than the others: 0.5% of the reads. The lower half of this budget is kept for reads
    /// that have waited for `lastingStall`.
    package static var trialHedges: (readsEach: Int, initial: Int, saved: Int) { (200, 4, 8) }
  }
}
