import EtcdBase

/// The time by which a leader judges leases. It falls behind the real time while renewals may be waiting for this member, so that no
/// lease expires because its renewal could not be processed. It never runs backwards: a revocation may be under way.
struct LeaseClock {
  /// The longest delays of the current period and of the one before. Waiting renewals are processed well within one period.
  private var delays: (current: TimeSpan, previous: TimeSpan) = (.zero, .zero)
  private var periodTicks: Int = 0
  private var latest: Instant = Instant(nanoseconds: .min)
  private(set) var lastTick: Instant?

  mutating func note(delay: TimeSpan) { delays.current = max(delays.current, delay) }

  mutating func tick(at now: Instant, period: Int) {
    lastTick = now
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
  /// The time to compare with the expiry of a lease. It accounts for a blocked loop even before the overdue tick has run.
  func leaseTime(at now: Instant) -> Instant {
    noteOverdueTick(now: now)
    return leaseClock.time(at: now)
  }

  func tickLeaseClock(now: Instant) {
    noteOverdueTick(now: now)
    leaseClock.tick(at: now, period: options.electionTicks)
  }

  /// Renewals wait in their sockets while the loop is blocked, as by a disk that a single member writes to directly.
  private func noteOverdueTick(now: Instant) {
    if let last = leaseClock.lastTick { noteDelay(now - last - options.heartbeatInterval) }
  }

  /// Requests have had to wait this long for the disk or the event loop. Short delays fit into the slack of the shortest lease.
  func noteDelay(_ delay: TimeSpan) {
    if delay * 4 >= options.electionTimeout { leaseClock.note(delay: delay) }
  }
}
