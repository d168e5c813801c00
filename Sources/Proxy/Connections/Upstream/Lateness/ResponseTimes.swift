import EtcdBase

/// Estimates when a response is overdue, as TCP estimates its retransmission timeout (RFC 6298).
///
/// An estimate that is too high hides the next failure, whereas one that is too low costs only a challenge. So one incident raises it only
/// once, and without new samples it decays toward the endpoint's round-trip time.
package struct ResponseTimes {
  /// The smoothed time; nil before the first response.
  package private(set) var mean: TimeSpan?
  private var deviation: Int64 = 0
  private(set) var limit: TimeSpan = Limits.Lateness.firstEstimate
  private var nextDecay: Instant = Instant(nanoseconds: .max)
  private var lastOutlier: Instant = Instant(nanoseconds: .min)

  mutating func add(sentAt: Instant, at now: Instant) {
    var sample: Int64 = (now - sentAt).nanoseconds
    // After a series of incidents, one prompt response is better evidence than all the slow ones before it.
    if limit > Limits.Lateness.lastingStall, sample < limit.nanoseconds / 16 { mean = nil }
    if mean != nil, sample > 2 * limit.nanoseconds {
      // Requests that were open together, as during an election, were late for the same reason.
      guard sentAt >= lastOutlier else { return }
      lastOutlier = now
      sample = 2 * limit.nanoseconds
    }
    let before: Int64 = mean?.nanoseconds ?? sample
    deviation = mean == nil ? sample / 2 : deviation + (abs(sample - before) - deviation) / 4
    update(mean: before + (sample - before) / 8, at: now)
  }

  mutating func decay(toward floor: TimeSpan, at now: Instant) {
    guard now >= nextDecay, let mean else { return }
    deviation /= 2
    update(mean: (mean.nanoseconds + floor.nanoseconds) / 2, at: now)
  }

  private mutating func update(mean new: Int64, at now: Instant) {
    mean = TimeSpan(nanoseconds: new)
    limit = TimeSpan(nanoseconds: new + max(4 * deviation, Limits.Lateness.margin.nanoseconds))
    nextDecay = now + Limits.Lateness.estimateHalfLife
  }
}
