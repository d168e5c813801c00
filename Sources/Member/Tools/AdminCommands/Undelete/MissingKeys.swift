import EtcdBase
import EtcdOfflineCommands
import EtcdWire

/// The keys that a stretch of the history deletes and does not write again.
struct MissingKeys {
  private struct Fate {
    /// Zero if the last write was before the stretch.
    var written: Int64 = 0
    var deleted: Int64?
  }

  /// By the key's hash. Bounded by `Limits.Undelete.trackedKeys`.
  private var fates: [Int: Fate] = [:]
  /// Not all keys could be tracked, so the counts are lower bounds.
  private(set) var isPartial: Bool = false

  /// Call it with each event, in any order.
  mutating func note(_ key: Bytes, at revision: Int64, isDeletion: Bool) {
    let hash: Int = key.hashValue
    guard fates.count < Limits.Undelete.trackedKeys || fates[hash] != nil else { return isPartial = true }
    var fate: Fate = fates[hash] ?? Fate()
    if isDeletion {
      fate.deleted = max(fate.deleted ?? 0, revision)
    } else {
      fate.written = max(fate.written, revision)
    }
    fates[hash] = fate
  }

  /// The keys that were deleted before `newest`.
  struct Earlier: Equatable {
    /// The keys of the series of deletions that ends at `newest`. The state before `start` has the last value of each of them.
    var inSeries: Int = 0
    var start: Int64
    /// The keys that were deleted before that series, and the last of those deletions.
    var beforeSeries: Int = 0
    var lastBefore: Int64?

    /// Whether the series may have begun at or before a revision, if only the changes after it are known.
    func mayReach(_ revision: Int64) -> Bool {
      revision > 1 && lastBefore == nil && start - revision < Limits.Undelete.seriesGap
    }
  }

  func earlier(than newest: Int64) -> Earlier {
    let deletions: [(deleted: Int64, written: Int64)] = fates.values.compactMap { fate in
      fate.deleted.flatMap { fate.written <= $0 && $0 <= newest ? ($0, fate.written) : nil }
    }
    var (found, lastWrite): (Earlier, Int64) = (Earlier(start: newest), 0)
    for (deleted, written) in deletions.sorted(by: >) {
      if deleted > lastWrite, found.lastBefore == nil {
        (found.start, lastWrite) = (deleted, max(lastWrite, written))
        if deleted < newest { found.inSeries += 1 }
      } else {
        (found.beforeSeries, found.lastBefore) = (found.beforeSeries + 1, found.lastBefore ?? deleted)
      }
    }
    return found
  }
}
