/// The latest round-trip times to another process.
///
/// Load on either machine can only add to a sample, so the estimates are minima rather than averages.
package struct RoundTrips: Sendable {
  /// Oldest first.
  private var samples: [TimeSpan] = []

  package init() {}

  package mutating func add(_ sample: TimeSpan) {
    if samples.count == Limits.RoundTrips.kept { samples.removeFirst() }
    samples.append(sample)
  }

  /// The delay of the network alone; nil before the first sample.
  package var shortest: TimeSpan? { samples.min() }
  /// How quickly the process responds under its present load.
  package var recent: TimeSpan? { samples.suffix(Limits.RoundTrips.recent).min() }
  /// There are enough samples that `shortest` is unlikely to be an outlier.
  package var isSettled: Bool { samples.count >= Limits.RoundTrips.settled }
}
