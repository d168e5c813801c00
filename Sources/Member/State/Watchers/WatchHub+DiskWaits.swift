import EtcdBase

// A store that is partly on disk may delay events, but must not change them.
//
// - A change is applied only when the previous records that its watchers need are in memory. So a synced watcher stays synced.
// - A slice of history that meets a missing row continues there later, and so ends where it would have ended in memory.
// - A compaction waits for the watchers that the disk has delayed, as it does for a large range.
// - A batch that reads from the disk may run for minutes, so it gives way to watchers that need much less history.

extension WatchHub {
  struct DiskState {
    /// The number of watchers that need previous records.
    var previousReaders: Int = 0
    /// A scan has waited for the disk since the last time that no watcher was catching up.
    var hasDelayedHistory: Bool = false
    /// The number of watchers with `pinsHistory`, and the oldest revision that one of them had to read.
    var pins: Int = 0
    var oldestPin: Int64 = .max
  }

  package var hasPreviousReaders: Bool { disk.previousReaders > 0 }

  /// True if a watcher would need the record that a change of this key replaces. Lagging watchers count too: under steady writes they would
  /// otherwise always be one disk read behind.
  ///
  /// - Parameter work: the watchers examined for this revision so far. `publish` leaves a revision with too many to the history.
  package func needsPrevious(of key: ByteSpan, isDelete: Bool, work: inout Int) -> Bool {
    guard hasPreviousReaders, work <= slice.matches else { return false }
    hits.removeAll(keepingCapacity: true)
    index.match(key, into: &hits)
    work += hits.count
    return hits.contains {
      let it: Watcher = watchers[Int($0)]
      return readsPrevious(it.options) && !it.options.excludes(isDelete: isDelete)
        && !streams[Int(it.stream)].isPaused
    }
  }

  /// The revision whose rows a compaction should keep for now, because their watchers have had to wait for the disk.
  package var pinnedRevision: Int64? { disk.pins > 0 ? disk.oldestPin : nil }

  func pinHistory(through compaction: Int64) {
    if disk.pins == 0 { disk.oldestPin = .max }
    forEachCatchingUp { watcher, next in
      guard next >= compactedRevision, next <= compaction else { return }
      if !exchange(&watchers[Int(watcher)].pinsHistory, with: true) { disk.pins += 1 }
      // Previous records are read at the revision before.
      disk.oldestPin = min(disk.oldestPin, next - 1)
    }
  }

  func unpinHistory(_ watcher: Int32) {
    if exchange(&watchers[Int(watcher)].pinsHistory, with: false) { disk.pins -= 1 }
  }

  /// Call it between two slices. If some watchers need less than half of the batch's revisions, they get a batch of their own first.
  func giveWayIfSlow(_ batch: WatchBatch) {
    guard batch.recentDiskWaits >= WatchBatch.diskWaitsPerTurn else { return }
    batch.recentDiskWaits = 0
    let middle: Int64 = batch.start + (revision - batch.start) / 2
    var newest: Int64 = .min
    forEachCatchingUp { _, next in newest = max(newest, next) }
    guard newest > middle else { return }
    dissolveBatch(enqueue)
    self.batch = WatchBatch(goal: revision, seed: random.next())
    self.batch?.selection = (above: middle, candidates: counters.slowWatchers)
  }

  /// Visits the watchers of the queue and of the batch, each with the first revision that it needs.
  func forEachCatchingUp(_ visit: (_ watcher: Int32, _ next: Int64) -> Void) {
    for list in [queue] + (batch?.cohorts.map(\.members) ?? []) {
      var watcher: Int32 = list.first
      while watcher >= 0 {
        let it: Watcher = watchers[Int(watcher)]
        visit(watcher, max(it.nextRevision, it.state == .batched ? batch?.start ?? 0 : 0))
        watcher = it.next
      }
    }
  }
}
