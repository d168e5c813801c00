import EtcdBase

/// The round-trip time and the clock difference to another member, as measured by probes.
/// As etcd 3.4: xiang90/probing, status.go.
struct LinkTimes {
  /// Smoothed; nil before the first reply. Go's value starts at zero and takes a minute to become accurate.
  private(set) var roundTrip: TimeSpan?
  private(set) var samples: RoundTrips = RoundTrips()
  /// How far this member's clock is ahead of the other's.
  private(set) var clockDifference = TimeSpan.zero

  /// - Parameters:
  ///   - span: from the request to the reply.
  ///   - theirs: the other's wall clock when it replied, in nanoseconds since 1970; nil if unknown.
  ///   - ours: this member's wall clock when the reply came.
  mutating func replied(after span: TimeSpan, theirs: Int64?, ours: Int64) {
    let smoothed =
      roundTrip.map { TimeSpan(nanoseconds: $0.nanoseconds / 8 * 7 + span.nanoseconds / 8) } ?? span
    roundTrip = smoothed
    samples.add(span)
    guard let theirs else { return }
    let onTheWay = TimeSpan(nanoseconds: smoothed.nanoseconds / 2)
    clockDifference = TimeSpan(nanoseconds: ours) - TimeSpan(nanoseconds: theirs) - onTheWay
  }
}
