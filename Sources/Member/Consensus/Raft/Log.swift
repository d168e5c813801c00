import EtcdBase
import EtcdWire

/// The log as the node sees it: the durable part in the store, the rest in memory, and how far it is
/// committed and applied.
///
/// As etcd 3.4: raft/log.go.
package struct RaftLog {
  let store: MemoryLog
  var unstable: UnstableLog
  /// Highest index known to be durable on a quorum. Never falls.
  package private(set) var committed: UInt64
  /// Highest index passed to the state machine. Invariant: applied <= applying <= committed.
  private(set) var applying: UInt64
  /// Highest index the owner has reported as applied.
  package private(set) var applied: UInt64
  /// Stored, not computed: every message needs it.
  package private(set) var lastIndex: UInt64
  /// Encoded bytes of committed entries in one batch to apply.
  let maxApplyBytes: Int
  let log: Log

  init(store: MemoryLog, maxApplyBytes: Int, log: Log) {
    self.store = store
    self.maxApplyBytes = maxApplyBytes
    self.log = log
    lastIndex = store.lastIndex
    unstable = UnstableLog(first: lastIndex + 1, log: log)
    committed = store.firstIndex - 1
    applying = committed
    applied = committed
  }

  package var firstIndex: UInt64 {
    if unstable.hasSnapshot, let snapshot = unstable.snapshot { return snapshot.metadata.index + 1 }
    return store.firstIndex
  }
  var lastTerm: UInt64 { term(at: lastIndex) }
  /// Highest index known to be durable here.
  var stableIndex: UInt64 { unstable.first - 1 }
  /// True while a received snapshot is not reported as applied.
  var isAwaitingSnapshot: Bool { unstable.hasSnapshot || applied + 1 < firstIndex }

  /// The term at `index`. 0 outside the log, and where it has been compacted.
  package func term(at index: UInt64) -> UInt64 {
    if index > lastIndex { return 0 }
    if let term = unstable.term(at: index) { return term }
    if index &+ 1 < firstIndex { return 0 }
    return (try? store.term(at: index)) ?? 0
  }

  /// True if this log has an entry of `term` at `index`, or begins behind such an entry.
  func matches(index: UInt64, term: UInt64) -> Bool {
    index <= lastIndex && self.term(at: index) == term
  }

  /// The highest index through `index` whose entry may be of `term` or an earlier one. A log whose entry at `index`
  /// is of `term` cannot match this one above that. As etcd 3.5: raft/log.go, findConflictByTerm.
  func possibleMatch(through index: UInt64, term: UInt64) -> UInt64 {
    // Terms never fall along the log. Compacted entries count as term 0, so the search ends at them.
    var low: UInt64 = 0
    var high: UInt64 = min(index, lastIndex)
    while low < high {
      let middle: UInt64 = high - (high - low) / 2
      if self.term(at: middle) <= term { low = middle } else { high = middle - 1 }
    }
    return low
  }

  /// True if a log that ends with (`term`, `index`) holds everything that this one may have committed.
  func isUpToDate(index: UInt64, term: UInt64) -> Bool {
    let lastTerm = lastTerm
    return term > lastTerm || (term == lastTerm && index >= lastIndex)
  }

  /// Entries of `range` up to `maxBytes`. Nil if the first ones are no longer held.
  package func entries(_ range: Range<UInt64>, maxBytes: Int) -> [Entry]? {
    if range.lowerBound < firstIndex { return nil }
    invariant(range.upperBound <= lastIndex + 1, "entries \(range) beyond last \(lastIndex)")
    if range.isEmpty { return [] }
    if range.lowerBound >= unstable.first {
      return Array(unstable.slice(range).limited(to: maxBytes))
    }
    let storedEnd = min(range.upperBound, unstable.first)
    guard let stored = try? store.entries(range.lowerBound..<storedEnd, maxBytes: maxBytes) else { return nil }
    if stored.count < Int(storedEnd - range.lowerBound) || storedEnd == range.upperBound {
      return Array(stored)
    }
    return Array((stored + unstable.slice(unstable.first..<range.upperBound)).limited(to: maxBytes))
  }

  /// The newest snapshot, to send to others.
  func newestSnapshot() throws(LogStoreError) -> RaftSnapshot {
    if let snapshot = unstable.snapshot { return snapshot }
    return try store.snapshot()
  }

  /// Entries from `index` to the end.
  func entries(from index: UInt64, maxBytes: Int) -> [Entry]? {
    index > lastIndex ? [] : entries(index..<lastIndex + 1, maxBytes: maxBytes)
  }

  /// Number of membership changes that are committed and not applied yet. A member may not campaign while there are
  /// any: it would count the votes by the old membership.
  func pendingChanges() -> Int {
    var count = 0
    var index = max(applied + 1, firstIndex)
    while index <= committed {
      guard let some = entries(index..<committed + 1, maxBytes: maxApplyBytes), !some.isEmpty else { break }
      for entry in some where entry.type != .normal { count += 1 }
      index += UInt64(some.count)
    }
    return count
  }

  // MARK: - Growing

  /// Adds one entry at the end; its index is `lastIndex + 1`.
  mutating func append(_ entry: Entry) {
    unstable.append(entry)
    lastIndex = entry.index
  }

  /// Appends a leader's entries behind (`term`, `index`) and removes conflicting ones.
  /// - Returns: the index of the last one, or nil if the log has no entry (`term`, `index`).
  mutating func append(
    _ entries: [Entry], after index: UInt64, term: UInt64, committed: UInt64
  ) -> UInt64? {
    guard matches(index: index, term: term) else { return nil }
    let last = index + UInt64(entries.count)
    if let place = firstNew(in: entries) {
      let start = entries[place].index
      invariant(
        start > self.committed, "entry \(start) conflicts with a committed one (\(self.committed))")
      unstable.replace(with: entries[place...])
      lastIndex = last
      invariant(unstable.end == last + 1, "entries of one append are not in a row")
    }
    commit(through: min(committed, last))
    return last
  }

  /// Position of the first entry that this log does not have.
  private func firstNew(in entries: [Entry]) -> Int? {
    for place in entries.indices {
      let entry = entries[place]
      if matches(index: entry.index, term: entry.term) { continue }
      if entry.index <= lastIndex {
        log(
          .info,
          "found conflict at index \(entry.index) [existing term: \(term(at: entry.index)), "
            + "conflicting term: \(entry.term)]")
      }
      return place
    }
    return nil
  }

  // MARK: - Marks

  mutating func commit(through index: UInt64) {
    if index <= committed { return }
    invariant(
      index <= lastIndex,
      "commit \(index) is beyond the log's end \(lastIndex): the log was damaged, cut short or lost. Remove this member from "
        + "the cluster and add it again as a new one, with an empty data directory")
    committed = index
  }

  /// Commits through `index` if its entry is of `term`: a leader may count only entries of its own term
  /// (section 5.4.2 of the paper).
  mutating func commit(through index: UInt64, ofTerm term: UInt64) -> Bool {
    guard index > committed, self.term(at: index) == term else { return false }
    commit(through: index)
    return true
  }

  mutating func applied(through index: UInt64) {
    if index == 0 { return }
    invariant(
      applied <= index && index <= committed,
      "applied \(index) outside \(applied)...\(committed)")
    applied = index
    applying = max(applying, index)
  }

  /// `nextCommitted` returns the entries that are not applied once more.
  mutating func rewindApplying() { applying = applied }

  /// True if committed entries through `limit` wait to be applied.
  func hasCommitted(limit: UInt64) -> Bool {
    max(applying + 1, firstIndex) <= min(committed, limit)
  }

  /// Returns the next committed entries through `limit`. Each is returned once, unless `rewindApplying` follows.
  mutating func nextCommitted(limit: UInt64) -> [Entry] {
    let from = max(applying + 1, firstIndex)
    let to = min(committed, limit)
    guard from <= to, let next = entries(from..<to + 1, maxBytes: maxApplyBytes) else { return [] }
    applying = from + UInt64(next.count) - 1
    return next
  }

  /// The log is durable through `index`, if that entry is still of `term`.
  mutating func stable(through index: UInt64, term: UInt64) {
    let store = store
    unstable.stable(through: index, term: term) { store.append($0) }
  }

  mutating func stable(snapshotAt index: UInt64) {
    guard let snapshot = unstable.stable(snapshotAt: index) else { return }
    // The owner may have given the store this snapshot already, or a newer one.
    try? store.apply(snapshot)
  }

  mutating func restore(_ snapshot: RaftSnapshot) {
    let metadata = snapshot.metadata
    log(
      .info,
      "log [\(self)] starts to restore snapshot [index: \(metadata.index), term: \(metadata.term)]")
    committed = metadata.index
    applying = metadata.index
    lastIndex = metadata.index
    unstable.restore(snapshot)
  }
}

extension RaftLog: CustomStringConvertible {
  package var description: String {
    "committed=\(committed), applied=\(applied), unstable.offset=\(unstable.first), "
      + "len(unstable.Entries)=\(unstable.entries.count)"
  }
}
