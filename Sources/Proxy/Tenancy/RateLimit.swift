import EtcdBase

/// Paces work at an average rate. Work of any size may start once the earlier work has been paid for.
struct RateLimit {
  /// 0 means no limit.
  var perSecond: Int { didSet { if perSecond != oldValue { paidUntil = Self.longAgo } } }
  private(set) var paidUntil: Instant = longAgo
  private static var longAgo: Instant { Instant(nanoseconds: .min / 2) }

  init(perSecond: Int) { self.perSecond = perSecond }

  mutating func charge(_ amount: Int, at now: Instant) {
    paidUntil = max(paidUntil, now - Limits.Tenants.burstTime) + time(for: amount)
  }

  mutating func refund(_ amount: Int) { paidUntil = paidUntil - time(for: amount) }

  private func time(for amount: Int) -> TimeSpan {
    guard perSecond > 0 else { return .zero }
    return TimeSpan(nanoseconds: Int64(min(amount, Int(Int32.max)) * 1_000_000_000 / perSecond))
  }
}
