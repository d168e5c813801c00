import EtcdBase

/// Decides when a watch stream that keeps breaking is not worth opening again.
///
/// No status tells a permanent failure from a passing one. A message that is too large for some hop, for example, can show as any error or
/// as a lost connection. So the rule looks only at whether the watches get anywhere.
struct StreamFailures {
  private var count: Int = 0
  private var since: Instant = Instant(nanoseconds: 0)

  /// Returns true if the stream has failed too often and for too long.
  ///
  /// - Parameter isExcused: all its watches had caught up, or the cluster has an outage.
  mutating func note(openedAt: Instant, isExcused: Bool, at now: Instant) -> Bool {
    if isExcused || now - openedAt >= Limits.GRPCProxy.healthyStreamTime { count = 0 }
    if count == 0 { since = now }
    count += 1
    guard count >= Limits.GRPCProxy.streamFailures, now - since >= Limits.GRPCProxy.streamFailureTime else {
      return false
    }
    count = 0
    return true
  }
}
