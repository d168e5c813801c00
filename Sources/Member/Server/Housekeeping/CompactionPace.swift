import EtcdBase
import EtcdConfig

/// Decides whether a compaction pauses between two slices.
///
/// It pauses while callers wait, because each slice delays requests, above all by the disk's work for removed rows. Pauses alone would let
/// heavy writes add rows faster than they are removed, so every written row entitles the compaction to some work without a pause.
/// An interval above the default is the operator's own limit, and always holds.
struct CompactionPace {
  /// `--experimental-compaction-batch-limit`.
  let batchRows: Int
  /// `--experimental-compaction-sleep-interval`.
  private let interval: TimeSpan
  private var hasWaitingCallers: Bool = false
  /// Nil between compactions.
  private var writtenRows: UInt64?
  /// The work that may be done without a pause.
  private var owedRows: Int = 0

  init(batchRows: Int, interval: TimeSpan) {
    self.batchRows = batchRows
    self.interval = interval
  }

  /// - Parameter writtenRows: a counter of all rows that the store has written.
  mutating func observe(writtenRows: UInt64, hasWaitingCallers: Bool) {
    self.hasWaitingCallers = hasWaitingCallers
    if let before: UInt64 = self.writtenRows, interval <= Limits.Compaction.sliceInterval {
      owedRows += Int(writtenRows - before) * Limits.Compaction.rowsPerWrittenRow
    }
    self.writtenRows = writtenRows
  }

  /// Nil if the next slice may follow at once.
  mutating func pauseAfterSlice() -> TimeSpan? {
    owedRows = max(0, owedRows - batchRows)
    return hasWaitingCallers && owedRows == 0 && interval > .zero ? interval : nil
  }

  /// No compaction is left.
  mutating func reset() {
    writtenRows = nil
    owedRows = 0
  }
}
