import EtcdBase

/// What a request waits for.
package enum ExpectedReply {
  case read, write
  /// The renewal of a lease, which takes about as long as a read.
  case renewal
  /// A reply that may take any time, such as that of a lock.
  case other
  /// Nothing in particular: the request is a watch that can continue at another member.
  case events
}

/// How many requests an endpoint has received lately, and how quickly it has responded.
package struct EndpointPace {
  var requests: RecentCount = RecentCount()
  package private(set) var reads: ResponseTimes = ResponseTimes()
  private var writes: ResponseTimes = ResponseTimes()
  /// Requests that need no disk and no quorum.
  package private(set) var challenges: ResponseTimes = ResponseTimes()
  private var fastestChallenge: TimeSpan?
  /// When the newest read that has been answered was sent.
  private(set) var newestAnsweredRead: Instant = Instant(nanoseconds: 0)
  var lastChallenge: Instant = Instant(nanoseconds: 0)
  var lastReadTest: Instant = Instant(nanoseconds: 0)

  /// Streams that were opened before this time should move to a nearer endpoint.
  var streamsDismissedAt: Instant?

  /// The mean time of reads or of writes, whichever is longer.
  var responseTime: TimeSpan? { [reads.mean, writes.mean].compactMap(\.self).max() }

  func limit(for reply: ExpectedReply) -> TimeSpan {
    let times: ResponseTimes = reply == .write ? writes : reads
    let limit: TimeSpan = times.mean == nil ? challenges.limit : times.limit
    guard reply == .renewal else { return limit }
    // An election can raise the limit of reads to seconds, which a short lease does not have.
    let distance: TimeSpan = (fastestChallenge ?? .zero) * 2 + Limits.Lateness.margin
    return min(limit, max(distance, Limits.Lateness.lastingStall))
  }

  mutating func answered(_ reply: ExpectedReply, sentAt: Instant, at now: Instant) {
    // The first response may be an outlier too, so an estimate starts from that of the challenges.
    if reply == .write {
      if writes.mean == nil { writes = challenges }
      writes.add(sentAt: sentAt, at: now)
    }
    guard reply == .read || reply == .renewal else { return }
    if reads.mean == nil { reads = challenges }
    reads.add(sentAt: sentAt, at: now)
    newestAnsweredRead = max(newestAnsweredRead, sentAt)
  }

  mutating func challengeAnswered(sentAt: Instant, at now: Instant) {
    challenges.add(sentAt: sentAt, at: now)
    fastestChallenge = min(now - sentAt, fastestChallenge ?? now - sentAt)
  }

  mutating func tick(at now: Instant) {
    requests.advance(to: now)
    guard let floor = fastestChallenge else { return }
    reads.decay(toward: floor, at: now)
    writes.decay(toward: floor, at: now)
    challenges.decay(toward: floor, at: now)
  }
}
