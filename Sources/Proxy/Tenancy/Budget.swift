import EtcdBase

/// The cost that all tenants of a proxy may have in progress together.
///
/// It shrinks when a request is late although its tenant has less than its fair share, and otherwise grows. The latency that a tenant
/// inflicts on itself does not count, because members batch requests: a deeper queue is slower, but has more throughput.
struct Budget {
  /// The state of one tenant.
  struct Share {
    var weight: Int = 1
    /// Its cost in progress over time, divided by its weight.
    fileprivate var load: RecentSum = RecentSum()
    private var requests: RateLimit = RateLimit(perSecond: Limits.Scheduling.idleRequestsPerSecond)

    /// Returns whether the tenant is nearly idle.
    fileprivate mutating func countRequest(at now: Instant) -> Bool {
      let debt = requests.paidUntil - now
      if debt < Limits.Tenants.burstTime { requests.charge(1, at: now) }
      return debt <= .zero
    }
  }

  /// The part of the budget that a request occupies.
  struct Seat {
    fileprivate(set) var bytes: Int
    let since: Instant
    fileprivate let hasWaited: Bool
  }

  fileprivate struct RecentSum {
    var value: Double = 0
    private var time: Instant = Instant(nanoseconds: 0)

    mutating func decay(to now: Instant) {
      // Exponential over many short steps, but a stall does not erase the load that caused it.
      value /= 1 + (now - time).divided(by: Limits.Scheduling.loadTime)
      time = now
    }
  }

  private(set) var runningBytes: Int = 0
  private var limit: Double = Double(Limits.Scheduling.mostBudgetBytes)
  private var grownAt: Instant = Instant(nanoseconds: 0)
  private var cutAt: Instant = Instant(nanoseconds: 0)
  /// Longer after a very late request, or the budget would recover before the next one could cut it further.
  private var growthTime: TimeSpan = Limits.Scheduling.growthTime
  /// When a request last started beside significant work, and when the budget was last well above its minimum.
  private var loadedAt: Instant = Instant(nanoseconds: 0)
  private var roomyAt: Instant = Instant(nanoseconds: 0)
  /// The most that was in progress since the last cut. Cutting an unused budget would have no effect.
  private var peakBytes: Int = 0
  private var highestLoad: RecentSum = RecentSum()
  private var targets: LatencyTargets = LatencyTargets()

  var limitBytes: Int { Int(limit) }

  /// Growth is slow just after a cut, when the budget is about right, and then accelerates.
  mutating func grow(to now: Instant) {
    resize(to: limit * (1 + (now - cutAt).divided(by: growthTime) * (now - grownAt).divided(by: growthTime)))
    grownAt = now
  }

  mutating func occupy(_ bytes: Int, hasWaited: Bool, at now: Instant) -> Seat {
    grow(to: now)
    if runningBytes > Limits.Scheduling.leastBudgetBytes { loadedAt = now }
    if limitBytes > 2 * Limits.Scheduling.leastBudgetBytes { roomyAt = now }
    runningBytes += bytes
    peakBytes = max(peakBytes, runningBytes)
    return Seat(bytes: bytes, since: now, hasWaited: hasWaited)
  }

  /// The reply has turned out to be larger than expected.
  mutating func enlarge(_ seat: inout Seat, by bytes: Int) {
    seat.bytes += bytes
    runningBytes += bytes
    peakBytes = max(peakBytes, runningBytes)
  }

  mutating func release(_ seat: Seat, of share: inout Share, at now: Instant) {
    runningBytes -= seat.bytes
    assert(runningBytes >= 0, "a seat was released twice")
    share.load.decay(to: now)
    highestLoad.decay(to: now)
    share.load.value += Double(seat.bytes) * Double((now - seat.since).nanoseconds) / Double(share.weight)
    highestLoad.value = max(highestLoad.value, share.load.value)
  }

  /// A member has begun to answer a request.
  mutating func observe(
    _ latency: TimeSpan, _ category: LatencyTargets.Category, _ seat: Seat, of share: inout Share,
    at now: Instant
  ) {
    let wasAlone = loadedAt < seat.since && runningBytes - seat.bytes <= Limits.Scheduling.leastBudgetBytes
    let target = targets[category]
    // If even the smallest budget does not meet a target, the target is out of date.
    targets.record(
      latency, of: category, isUnloaded: wasAlone || seat.since - roomyAt > Limits.Scheduling.drainTime, at: now
    )
    share.load.decay(to: now)
    highestLoad.decay(to: now)
    let isNearlyIdle = share.countRequest(at: now)
    // A smaller budget would not help a request that had to wait for it. One from before the last cut does not show that cut's effect.
    guard !wasAlone, !seat.hasWaited, seat.since >= cutAt,
      share.load.value < Limits.Scheduling.fairLoad * highestLoad.value
    else { return }
    guard latency > target else { return resize(to: limit * Limits.Scheduling.timelyGrowth) }
    if isNearlyIdle, latency < target + Limits.Scheduling.toleratedDelay { return }
    // Enough to make the request timely, or else half the way to a fair share for its tenant, because loads follow with a delay.
    let (needed, cuts) = (
      max(target.divided(by: latency), (share.load.value / highestLoad.value).squareRoot()),
      Limits.Scheduling.cuts
    )
    resize(to: min(limit, Double(peakBytes)) * min(max(needed, cuts.lowerBound), cuts.upperBound))
    (cutAt, peakBytes) = (now, runningBytes)
    growthTime = min(max(latency * 4, Limits.Scheduling.growthTime), Limits.Scheduling.longestGrowthTime)
  }

  private mutating func resize(to bytes: Double) {
    limit = min(
      max(bytes, Double(Limits.Scheduling.leastBudgetBytes)), Double(Limits.Scheduling.mostBudgetBytes))
  }
}

extension TimeSpan {
  func divided(by other: TimeSpan) -> Double { Double(Swift.max(0, nanoseconds)) / Double(other.nanoseconds) }
}
