import EtcdBackend
import EtcdBase

/// Compactions in progress: the current revision, those that wait, and the rows to remove.
struct CompactionWork {
  struct Row: Comparable {
    var revision: Revision
    var isTombstone: Bool
    static func < (a: Row, b: Row) -> Bool { a.revision < b.revision }
  }

  /// The rows that one slice of the index found, ascending. Those before `next` are removed.
  private struct Run: Comparable {
    var rows: [Row]
    var next = 0
    var first: Row { rows[next] }
    static func < (a: Run, b: Run) -> Bool { a.first < b.first }
  }

  /// Position in the index. Nil if no compaction is in progress.
  var cursor: KeyIndex.CompactionCursor?
  /// The last compaction that this process ran to its end. A store from elsewhere may have rows that its compaction left behind.
  var cleanRevision: Int64?
  /// Rows that only readers below this revision need may be gone: the compaction there has started.
  var removedBelow: Int64 = -1
  private var waiting: [Int64] = []
  /// Rows to remove. Each slice has its own array: one large array would be copied as it grows, which takes
  /// milliseconds for a million rows.
  private var runs: BinaryHeap<Run> = BinaryHeap()
  /// The run of the last row, while it has the lowest one too. Keys are often written in order, and then a row costs one
  /// comparison instead of two passes through the heap.
  private var lowest: Run?
  /// The lowest rows, which `upcomingRows` has taken from the runs.
  private var upcoming: ArraySlice<Row> = []
  let wait: DiskWait = DiskWait()
  /// The waiting compaction no longer waits for readers.
  var ignoresPins: Bool = false
  /// Rows that are found and not removed yet.
  private(set) var pendingRows = 0
  /// True while rows are being removed.
  private(set) var isRemoving = false

  var isIdle: Bool { cursor == nil && waiting.isEmpty }

  /// The compaction that `begin` would start.
  var next: Int64? { cursor == nil ? waiting.first : nil }

  mutating func schedule(_ revision: Int64) { waiting.append(revision) }

  /// Starts the next compaction, if none is in progress.
  mutating func begin() {
    guard cursor == nil, !waiting.isEmpty else { return }
    cursor = KeyIndex.CompactionCursor(revision: waiting.removeFirst())
  }

  /// Adds the rows that one slice of the index found.
  mutating func add(_ found: [Row]) {
    if found.isEmpty { return }
    pendingRows += found.count
    runs.push(Run(rows: found.sorted()))
  }

  mutating func beginRemoving() { isRemoving = true }

  /// Removes and returns the lowest row. Nil if none is left.
  mutating func nextRow() -> Row? {
    guard let row: Row = upcoming.popFirst() ?? takeFromRuns() else {
      isRemoving = false
      return nil
    }
    pendingRows -= 1
    return row
  }

  /// The rows that the next calls of `nextRow` return.
  mutating func upcomingRows(_ count: Int) -> ArraySlice<Row> {
    while upcoming.count < count, let row: Row = takeFromRuns() { upcoming.append(row) }
    return upcoming.prefix(count)
  }

  private mutating func takeFromRuns() -> Row? {
    guard var run: Run = lowest.take() ?? runs.pop() else { return nil }
    let row: Row = run.first
    run.next += 1
    if run.next == run.rows.count { return row }
    if let other: Run = runs.first, other < run { runs.push(run) } else { lowest = run }
    return row
  }
}
