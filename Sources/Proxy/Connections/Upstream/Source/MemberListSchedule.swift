import EtcdBase

/// Decides when the member list is read, and from which peers. It does no I/O.
///
/// Unlike etcd 3.4 (proxy/httpproxy/director.go), it reads the list soon after an endpoint has failed.
struct MemberListSchedule {
  /// From the last member list.
  private(set) var peers: [EndpointURL]
  /// Peers that the flags or DNS name. They are tried when no known peer answers.
  private(set) var fallbackPeers: [EndpointURL] = []
  /// Nil while a read is under way.
  private(set) var due: Instant?
  private var interval: TimeSpan
  private var lastRead: Instant = Instant(nanoseconds: 0)
  /// The pause is short after an endpoint has failed, and doubles up to the interval.
  private var backoff: Backoff?
  private var unpublishedCount: Int = 0

  init(peers: [EndpointURL], interval: TimeSpan) { (self.peers, self.interval) = (peers, interval) }

  mutating func reconfigure(interval: TimeSpan, at now: Instant) {
    if exchange(&self.interval, with: interval) != interval { backoff = nil }
    read(by: now + interval)
  }

  mutating func began() { due = nil }

  /// - Parameter unpublished: the number of members that have no client URL yet. They are usually about to start.
  mutating func succeeded(peers: [EndpointURL], unpublished: Int = 0, at now: Instant) {
    if exchange(&unpublishedCount, with: unpublished) < unpublished { readSoon(at: now) }
    (self.peers, lastRead, due) = (peers, now, now + (backoff?.next() ?? interval))
  }

  mutating func failed(at now: Instant) {
    (lastRead, due) = (now, now + min(interval, Limits.HTTPProxy.memberListRetryInterval))
  }

  mutating func read(by deadline: Instant) { due = due.map { min($0, deadline) } }

  /// An endpoint has failed. Its member may have been replaced, and the others may be next.
  mutating func readSoon(at now: Instant) {
    let fresh = Backoff(from: Limits.HTTPProxy.memberListRetryInterval, upTo: interval)
    backoff = fresh
    read(by: max(now, lastRead + fresh.delay(after: 0)))
  }

  /// New peers in DNS often come with a change of the members, so the known peers are asked at once.
  mutating func replaceFallback(by found: [EndpointURL], at now: Instant) {
    if exchange(&fallbackPeers, with: found) != found, !found.allSatisfy(peers.contains) { read(by: now) }
  }
}
