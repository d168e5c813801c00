import EtcdBase

/// Decides when the next request of a lane may start.
///
/// A lane may have requests in progress whose cost adds up to its share. Members serve requests in the order of their arrival, so busy
/// lanes with equal shares get equal parts of the capacity, and the proxy need not know how large that capacity is. Lanes never wait for
/// each other, so a client that stops reading holds up only its own tenant.
///
/// A request that costs more than the share runs alone, and a pause follows that brings the average back to the share. For example, a
/// list that costs three shares and takes 10 ms uses up 30 ms of its lane.
struct LaneBudget {
  enum Verdict: Equatable {
    case start
    case waitForRunning
    case wait(until: Instant)
  }

  /// 0 means no limit.
  var bytesPerSecond: Int = 0 { didSet { if bytesPerSecond != oldValue { ratePaidUntil = Self.longAgo } } }
  private var runningBytes: Int = 0
  /// It follows a larger reply at once, and a smaller one gradually.
  private var expectedReplyBytes: Int = 0
  private var sharePaidUntil: Instant = longAgo
  private var ratePaidUntil: Instant = longAgo
  private static var longAgo: Instant { Instant(nanoseconds: .min / 2) }

  func verdict(costBytes: Int, shareBytes: Int, at now: Instant) -> Verdict {
    assert(runningBytes >= 0, "a share was released twice")
    if runningBytes > 0, runningBytes + costBytes + expectedReplyBytes > shareBytes { return .waitForRunning }
    let paidUntil = max(sharePaidUntil, ratePaidUntil)
    return paidUntil <= now ? .start : .wait(until: paidUntil)
  }

  /// Returns the part of the share that the request occupies until `release`.
  mutating func start(costBytes: Int, requestBytes: Int, at now: Instant) -> Int {
    ratePaidUntil = max(ratePaidUntil, now - Limits.Tenants.burstTime) + timeToWrite(requestBytes)
    runningBytes += costBytes + expectedReplyBytes
    return costBytes + expectedReplyBytes
  }

  private func timeToWrite(_ bytes: Int) -> TimeSpan {
    bytesPerSecond > 0 ? TimeSpan(nanoseconds: Int64(bytes * 1_000_000_000 / bytesPerSecond)) : .zero
  }

  /// A request that had started was rejected, so it does not count against the rate.
  mutating func refund(requestBytes: Int) { ratePaidUntil = ratePaidUntil - timeToWrite(requestBytes) }

  mutating func release(_ occupiedBytes: Int) { runningBytes -= occupiedBytes }

  /// Charges a request that has ended.
  ///
  /// - Parameter replyBytes: 0 if it failed or was canceled, which tells nothing about the next reply.
  mutating func charge(costBytes: Int, replyBytes: Int, took: TimeSpan, shareBytes: Int, at now: Instant) {
    if replyBytes > 0 { expectedReplyBytes = max(replyBytes, expectedReplyBytes - expectedReplyBytes / 4) }
    let cost = costBytes + (replyBytes > 0 ? replyBytes : expectedReplyBytes)
    let shares = min(Double(cost) / Double(shareBytes), Double(Limits.Tenants.sharesPerRequest))
    let time = TimeSpan(nanoseconds: Int64(shares * Double(min(took, Limits.Tenants.chargedTime).nanoseconds)))
    sharePaidUntil = min(
      max(sharePaidUntil, now - Limits.Tenants.burstTime) + time, now + Limits.Tenants.burstTime)
  }
}
