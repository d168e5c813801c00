import EtcdBase
import EtcdDiagnosis
import EtcdTelemetry

/// How long the syncs of the log took in the last one to two windows of time, or since the start of the member.
package struct RecentSyncs {
  private var older = TimeCounts()
  private var newer = TimeCounts()
  private let window: TimeSpan
  private var changed: Instant

  init(now: Instant, window: TimeSpan = Limits.Diagnosis.syncWindow) {
    changed = now
    self.window = window
  }

  /// Call about once a second, with all syncs since the start.
  mutating func tick(_ all: TimeCounts, now: Instant) {
    guard now - changed >= window else { return }
    changed = now
    older = newer
    newer = all
  }

  /// The time that this part of the syncs did not exceed. Nil if there were none.
  package func percentile(_ part: Double, of all: TimeCounts) -> TimeSpan? {
    all.count(since: older) > 0 ? all.percentile(part, since: older) : nil
  }
}
