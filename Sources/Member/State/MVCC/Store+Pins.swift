import EtcdBase
import EtcdWatchers

// Readers that stay at one revision for many turns of the loop pin it, so that the rows that they need are not
// removed. A compaction beyond a pinned revision refuses new readers at once, as always. Only its work waits.

extension Store {
  /// Keeps the rows of `revision`. Returns the number for `unpin`.
  package func pin(_ revision: Int64) -> Int { pins.insert(revision) }

  package func unpin(_ pin: Int) { pins.remove(at: pin) }

  /// True if a reader below `revision` is not done yet.
  func isPinned(below revision: Int64) -> Bool {
    pins.count > 0 && pins.indices.contains { pins[$0] < revision } || hub?.pinnedRevision ?? .max < revision
  }

  /// Lets the waiting compaction start although readers have pinned older revisions. Their ranges end as *compacted*.
  package func overridePins() { compaction.ignoresPins = true }
}
