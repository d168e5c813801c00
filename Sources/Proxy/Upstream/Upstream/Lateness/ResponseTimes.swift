import EtcdBase

/// Estimates when a response is overdue, as TCP estimates its retransmission timeout (RFC 6298).
package struct ResponseTimes {
  /// The smoothed time; nil before the first response.
  package private(set) var mean: TimeSpan?
  private var deviation: Int64 = 0
  private(set) var limit: TimeSpan = Limits.Lateness.firstEstimate

  mutating func add(_ time: TimeSpan) {
    // An outlier, such as a request that waited for an election, must not hide the next failure.
    let sample: Int64 = mean == nil ? time.nanoseconds : min(time.nanoseconds, 2 * limit.nanoseconds)
    let before: Int64 = mean?.nanoseconds ?? sample
    deviation = mean == nil ? sample / 2 : deviation + (abs(sample - before) - deviation) / 4
    let after: Int64 = before + (sample - before) / 8
    mean = TimeSpan(nanoseconds: after)
    limit = TimeSpan(nanoseconds: after + max(4 * deviation, Limits.Lateness.margin.nanoseconds))
  }
}
