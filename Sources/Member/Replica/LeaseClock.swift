import Base

/// The time by which a leader judges leases. It falls behind the real time while renewals may be waiting for this member, so that no
/// lease expires because its renewal could not be processed. It never runs backwards: a revocation may be under way.
struct LeaseClock {
  /// The longest delays of the current period and of the one before. Waiting renewals are processed well within one period.
  private var delays: (current: TimeSpan, previous: TimeSpan) = (.zero, .zero)
  private var periodTicks: Int = 0
  private var latest: Instant = Instant(nanoseconds: .min)

  mutating func note(delay: TimeSpan) { delays.current = max(delays.current, delay) }

  mutating func tick(period: Int) {
    periodTicks += 1
    if periodTicks >= period { (delays, periodTicks) = ((.zero, delays.current), 0) }
  }

  mutating func time(at now: Instant) -> Instant {
    let lag: TimeSpan = max(delays.current, delays.previous) * Limits.Fitness.leaseDelayFactor
    latest = max(latest, Instant(nanoseconds: now.nanoseconds - lag.nanoseconds))
    return latest
  }
}

extension Replica {
  /// Requests have had to wait this long for the disk or the event loop. Short delays fit into the slack of the shortest lease.
  package func noteDelay(_ delay: TimeSpan) {
    if delay * 4 >= options.electionTimeout { leaseClock.note(delay: delay) }
  }
}
