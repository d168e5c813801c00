import EtcdBase
import EtcdWire

/// The end of the log that is not durable yet, and a received snapshot that is not.
///
/// As etcd 3.4: raft/log_unstable.go. In addition, `next` separates the entries that were passed to the disk.
struct UnstableLog {
  /// A snapshot received from the leader, until it is durable.
  private(set) var snapshot: RaftSnapshot? { didSet { hasSnapshot = snapshot != nil } }
  /// Stored, because each turn asks for it, and a snapshot is costly to copy.
  private(set) var hasSnapshot = false
  private var isSnapshotReturned = false
  /// `entries[i]` has index `first + i`.
  private(set) var entries: [Entry] = []
  /// First index that is not durable. It may lie below the store's last index: then the log was truncated in memory,
  /// and the next write truncates the store.
  private(set) var first: UInt64
  /// First index not passed to the disk yet. Invariant: first <= next <= end. Entries below it are never changed.
  /// Truncating the log moves it back.
  private(set) var next: UInt64
  private let log: Log

  init(first: UInt64, log: Log) {
    self.first = first
    self.next = first
    self.log = log
  }

  /// One past the last index.
  var end: UInt64 { first + UInt64(entries.count) }
  var hasUnwritten: Bool { next < end || (hasSnapshot && !isSnapshotReturned) }

  /// The term at `index`, if it is known here.
  func term(at index: UInt64) -> UInt64? {
    if index >= first { return index < end ? entries[Int(index - first)].term : nil }
    if hasSnapshot, let snapshot, snapshot.metadata.index == index { return snapshot.metadata.term }
    return nil
  }

  func slice(_ range: Range<UInt64>) -> ArraySlice<Entry> {
    invariant(
      first <= range.lowerBound && range.upperBound <= end,
      "unstable entries \(range) outside \(first)..<\(end)")
    return entries[Int(range.lowerBound - first)..<Int(range.upperBound - first)]
  }

  /// Returns the entries to write next. Each is returned once.
  mutating func nextEntries() -> ArraySlice<Entry> {
    defer { next = end }
    return slice(next..<end)
  }

  /// Returns the snapshot to write, once.
  mutating func nextSnapshot() -> RaftSnapshot? {
    if !hasSnapshot || isSnapshotReturned { return nil }
    isSnapshotReturned = true
    return snapshot
  }

  /// Removes the entries through `index`, which are durable now, and passes them to `keep`. Does nothing if the entry
  /// has been replaced since: the write that replaces it will report.
  mutating func stable(through index: UInt64, term: UInt64, keep: (ArraySlice<Entry>) -> Void) {
    guard index >= first, index < end, self.term(at: index) == term else { return }
    let count = Int(index - first) + 1
    keep(entries[..<count])
    if count == entries.count {
      entries.removeAll(keepingCapacity: entries.capacity <= Limits.Raft.spareEntries)
    } else {
      entries.removeFirst(count)
    }
    first = index + 1
    next = max(next, first)
  }

  /// Returns the snapshot at `index`, which is durable now. Nil if it has been replaced since.
  mutating func stable(snapshotAt index: UInt64) -> RaftSnapshot? {
    guard let held = snapshot, held.metadata.index == index else { return nil }
    snapshot = nil
    isSnapshotReturned = false
    return held
  }

  mutating func restore(_ snapshot: RaftSnapshot) {
    self.snapshot = snapshot
    isSnapshotReturned = false
    entries.removeAll()
    first = snapshot.metadata.index + 1
    next = first
  }

  mutating func append(_ entry: Entry) { entries.append(entry) }

  /// Appends entries and replaces those at the same indexes.
  mutating func replace(with new: ArraySlice<Entry>) {
    guard let start = new.first?.index else { return }
    if start > first {
      invariant(start <= end, "a gap in the log: end \(end), appended at \(start)")
      if start < end {
        log(.info, "truncate the unstable entries before index \(start)")
        entries.removeSubrange(Int(start - first)...)
      }
      entries.append(contentsOf: new)
    } else if start == end {
      entries.append(contentsOf: new)
    } else {
      log(.info, "replace the unstable entries from index \(start)")
      first = start
      entries = Array(new)
    }
    next = min(next, start)
  }
}
