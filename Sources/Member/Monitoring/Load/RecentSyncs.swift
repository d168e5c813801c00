import Base
import Telemetry

/// How long the syncs of the log took in the last five to ten minutes, or since the start of the member.
package struct RecentSyncs {
  private var older = TimeCounts()
  private var newer = TimeCounts()
  private var changed: Instant

  init(now: Instant) { changed = now }

  /// Call about once a second, with all syncs since the start.
  mutating func tick(_ all: TimeCounts, now: Instant) {
    guard now - changed >= Limits.Diagnosis.syncWindow else { return }
    changed = now
    older = newer
    newer = all
  }

  /// The time that this part of the syncs did not exceed. Nil if there were none.
  package func percentile(_ part: Double, of all: TimeCounts) -> TimeSpan? {
    all.count(since: older) > 0 ? all.percentile(part, since: older) : nil
  }
}
