import EtcdBase

/// Decides whether the cluster is serving or in an outage. It does no I/O.
///
/// An *answer* is a reply from a member that has a leader, including a denial or a rate limit. An outage begins when there has been no
/// answer for `Limits.Outage.time`, and the next answer ends it. That time counts from the first unanswered question, so that neither an idle
/// proxy nor a short election is in an outage. If every endpoint refuses connections, there is no election to wait for, and it counts from
/// the last answer.
struct OutageVerdict {
  private(set) var isOn: Bool = false
  /// When the first question after the last answer was asked; nil if there was none.
  private(set) var askedAt: Instant?
  private var answeredAt: Instant?
  private var reviewedAt: Instant = Instant(nanoseconds: 0)

  /// A question that was asked at `time` has failed, or is late.
  mutating func asked(at time: Instant, now: Instant) {
    guard askedAt == nil else { return }
    askedAt = max(time, answeredAt ?? time)
    reviewedAt = now
  }

  mutating func answered(at now: Instant) {
    answeredAt = now
    askedAt = nil
    isOn = false
  }

  /// Call it every `Limits.Outage.reviewInterval` while a question is open and the outage is not on.
  ///
  /// - Parameter isUnreachable: the last attempt to connect to each endpoint has failed.
  mutating func review(isUnreachable: Bool, at now: Instant) {
    guard !isOn, askedAt != nil else { return }
    // The proxy itself was paused, so the answers may be waiting in its sockets.
    if now - exchange(&reviewedAt, with: now) > Limits.Outage.pauseTime { askedAt = now }
    let since: Instant? = isUnreachable ? answeredAt : askedAt
    isOn = since.map { now - $0 >= Limits.Outage.time } ?? true
  }
}
