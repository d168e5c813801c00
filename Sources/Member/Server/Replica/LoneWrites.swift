import EtcdBase

/// Decides when the event loop writes an entry to the log itself.
///
/// On its way through the log's thread, an entry waits for two threads to wake up. That costs as much time as the sync. It pays where several
/// clients write, because the thread syncs once for all entries that gather meanwhile. A client on its own has to wait in any case.
struct LoneWrites {
  /// When a sync last took very long; nil if none has.
  private var stalledAt: Instant?
  /// Newer syncs count more.
  private var averageSyncTime: TimeSpan = .zero
  /// Writes that still go to the thread because several clients write.
  private var sharedWrites = 0
  private var lastEnd = Instant(nanoseconds: 0)

  /// Whether the loop may write now. `isAlone`: no other caller and no other member waits.
  mutating func mayWrite(isAlone: Bool, at clock: Instant) -> Bool {
    guard isAlone else {
      sharedWrites = Limits.WAL.sharedWrites
      return false
    }
    // The request was there already when the last write ended. One client alone takes longer to read its reply and to send the next one.
    if (clock - lastEnd) * 4 < averageSyncTime { sharedWrites = Limits.WAL.sharedWrites }
    if sharedWrites > 0 {
      sharedWrites -= 1
      return false
    }
    if let stalledAt, clock - stalledAt < Limits.WAL.afterStallTime { return false }
    return averageSyncTime < Limits.WAL.promptSyncTime
  }

  /// The loop has written.
  mutating func wrote(until clock: Instant) { lastEnd = clock }

  /// Notes a sync, by whichever thread.
  mutating func synced(_ took: TimeSpan, at clock: Instant) {
    averageSyncTime = TimeSpan(nanoseconds: (7 * averageSyncTime.nanoseconds + took.nanoseconds) / 8)
    if took > Limits.WAL.stalledSyncTime { stalledAt = clock }
  }
}
