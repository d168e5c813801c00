import EtcdBackend
import EtcdBase
import EtcdMVCC

/// Finds out how many bytes a compaction at each revision would free, oldest revisions first, in slices that never wait for the disk.
///
/// A compaction removes the rows that were replaced or deleted up to its revision. The figures leave out unused space in their pages.
struct HistoryScan {
  private let store: Store
  private let compactRevision: Int64
  private let generation: Int
  private let resolutionBytes: Int64
  private var next: Revision
  /// Running totals, at least `resolutionBytes` apart.
  private var marks: [(revision: Int64, bytes: Int64)] = []
  /// The total so far.
  private(set) var bytes: Int64 = 0
  let wait: DiskWait = DiskWait()

  init(_ store: Store, resolutionBytes: Int64) {
    self.store = store
    self.resolutionBytes = resolutionBytes
    compactRevision = store.compactRevision
    generation = store.generation
    next = Revision(main: max(0, compactRevision) + 1)
  }

  /// False after a compaction or a leader's snapshot.
  var isValid: Bool { compactRevision == store.compactRevision && generation == store.generation }
  var isComplete: Bool { next.main > store.currentRevision }

  /// The oldest revision at which a compaction frees this much.
  func revision(freeing bytes: Int64) -> Int64? { marks.first { $0.bytes >= bytes }?.revision }

  mutating func step() {
    guard !wait.isPending, next.main <= store.completeRevision else { return }
    let (changes, end) = readChanges()
    var budget = Limits.Trimming.sliceRows
    var stop: Revision?
    // After a missing row, the loop only requests further ones, so that they are fetched together.
    for (row, key) in changes {
      let size =
        budget > 0 ? store.row(of: key, at: row.main - 1).map { store.valueSize(at: $0, wait) } ?? 0 : nil
      budget = wait.requestedBytes < Limits.DiskReads.aheadBytes ? budget - UsageMeter.cost(size) : 0
      guard let size, stop == nil else {
        stop = stop ?? row
        continue
      }
      bytes += Int64(key.count + size + Limits.Trimming.rowOverheadBytes)
      if bytes - (marks.last?.bytes ?? 0) >= resolutionBytes { marks.append((row.main, bytes)) }
    }
    next = stop ?? end
  }

  /// One slice of overwrites and deletions, and the row to continue at.
  private func readChanges() -> ([(Revision, Bytes)], Revision) {
    var changes: [(Revision, Bytes)] = []
    var budget = Limits.Trimming.sliceRows
    var end: Revision?
    let missing = store.scanSizes(from: next, through: store.completeRevision, wait) {
      row, key, size, isCreate in
      guard budget > 0 else {
        end = row
        return false
      }
      budget -= UsageMeter.cost(size)
      if !isCreate { changes.append((row, Bytes(key))) }
      return true
    }
    return (changes, end ?? missing ?? Revision(main: store.completeRevision + 1))
  }
}
