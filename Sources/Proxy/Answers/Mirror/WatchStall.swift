import EtcdBase

/// Decides when a mirror loads a new copy because its watch cannot get past some revision, for example one that is too large to send.
///
/// The mirror verifies its copy before each new watch, so these failures cannot be those of an outage.
struct WatchStall {
  private var failures: Int = 0
  private var first: (at: Instant, revision: Int64)?
  /// A new copy costs the members much, and does not help if the upstream serves no watches at all.
  private var reloads: Backoff = Backoff(
    from: Limits.Mirror.shortestReloadPause, upTo: Limits.Mirror.longestReloadPause)

  mutating func watchFailed(at revision: Int64, now: Instant) {
    if first?.revision != revision {
      first = (now, revision)
      failures = 0
    }
    failures += 1
  }

  /// The cluster has confirmed that nothing is missing.
  mutating func caughtUp() { first = nil }
  mutating func watchDelivered() { if reloads.attempts > 0 { reloads.reset() } }

  /// Returns true if the mirror must reload now instead of opening another watch.
  mutating func takeReload(at revision: Int64, now: Instant) -> Bool {
    guard let first, first.revision == revision, failures >= Limits.Mirror.stalledWatches,
      now - first.at >= Limits.Mirror.stalledTime, !reloads.isPausing(at: now)
    else { return false }
    self.first = nil
    reloads.failed(at: now)
    return true
  }
}
