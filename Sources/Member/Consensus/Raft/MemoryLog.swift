import EtcdBase
import EtcdWire

/// Why a log store cannot return an entry or a snapshot.
package enum LogStoreError: Error, Equatable, CustomStringConvertible {
  /// The index lies at or below what has been compacted away.
  case compacted
  /// The snapshot is not newer than the one held.
  case snapshotOutOfDate
  /// The index lies beyond the last entry.
  case unavailable

  package var description: String {
    switch self {
    case .compacted: "requested index is unavailable due to compaction"
    case .snapshotOutOfDate: "requested index is older than the existing snapshot"
    case .unavailable: "requested entry at index is unavailable"
    }
  }
}

/// The durable part of the log, as the node reads it: the last snapshot and the entries behind it. They are in memory.
/// The log on disk is only read at start.
///
/// The node appends entries when they are durable. The owner compacts the log and makes snapshots, between two calls
/// of the node.
///
/// As etcd 3.4: raft/storage.go, MemoryStorage. The owner bounds its entries and their bytes. Not for use from two
/// threads.
package final class MemoryLog {
  /// `entries[0]` stands for the last compacted entry. It has an index and a term, but no data.
  private var entries: [Entry]
  private var newest = RaftSnapshot()
  /// Size of the entries' data.
  package private(set) var dataBytes: Int = 0

  package init() { entries = [Entry()] }

  /// First index whose entry is here.
  package var firstIndex: UInt64 { entries[0].index + 1 }
  /// Last index; `firstIndex - 1` when there is no entry.
  package var lastIndex: UInt64 { entries[0].index + UInt64(entries.count) - 1 }

  /// The term at an index from `firstIndex - 1` through `lastIndex`.
  package func term(at index: UInt64) throws(LogStoreError) -> UInt64 {
    let offset = entries[0].index
    if index < offset { throw .compacted }
    if index > lastIndex { throw .unavailable }
    return entries[Int(index - offset)].term
  }

  /// Entries of `range` up to `maxBytes` (encoded), but at least one.
  package func entries(
    _ range: Range<UInt64>, maxBytes: Int
  ) throws(LogStoreError) -> ArraySlice<Entry> {
    let offset = entries[0].index
    if range.lowerBound <= offset { throw .compacted }
    if range.upperBound > lastIndex + 1 { throw .unavailable }
    return entries[Int(range.lowerBound - offset)..<Int(range.upperBound - offset)].limited(to: maxBytes)
  }

  /// The newest snapshot, to send to a member that is too far behind.
  package func snapshot() throws(LogStoreError) -> RaftSnapshot { newest }

  /// Adds entries, replacing what is held from the first one's index on.
  package func append(_ new: ArraySlice<Entry>) {
    guard let first = new.first, let last = new.last, last.index >= firstIndex else { return }
    let kept = first.index < firstIndex ? new.dropFirst(Int(firstIndex - first.index)) : new
    let place = Int(kept[kept.startIndex].index - entries[0].index)
    invariant(place <= entries.count, "a gap in the log: last \(lastIndex), appended at \(first.index)")
    if place < entries.count {
      dataBytes -= entries[place...].dataBytes
      entries.removeSubrange(place...)
    }
    dataBytes += kept.dataBytes
    entries.append(contentsOf: kept)
  }

  /// Drops everything and begins behind `snapshot`.
  package func apply(_ snapshot: RaftSnapshot) throws(LogStoreError) {
    if newest.metadata.index >= snapshot.metadata.index { throw .snapshotOutOfDate }
    newest = snapshot
    dataBytes = 0
    entries = [Entry(term: snapshot.metadata.term, index: snapshot.metadata.index)]
  }

  /// Records a snapshot that this member made of everything through `index`. `confState` is the newest applied one.
  @discardableResult
  package func createSnapshot(
    at index: UInt64, confState: ConfState?, data: Bytes?
  ) throws(LogStoreError) -> RaftSnapshot {
    if index <= newest.metadata.index { throw .snapshotOutOfDate }
    newest.metadata.term = try term(at: index)
    newest.metadata.index = index
    if let confState { newest.metadata.confState = confState }
    newest.data = data
    return newest
  }

  /// Drops the entries through `index`, which must have been applied.
  package func compact(through index: UInt64) throws(LogStoreError) {
    if index <= entries[0].index { throw .compacted }
    if index > lastIndex { throw .unavailable }
    dataBytes -= entries[...Int(index - entries[0].index)].dataBytes
    entries.removeFirst(Int(index - entries[0].index))
    entries[0].data = nil
    entries[0].type = .normal
  }

  /// The index through which `compact` must drop entries to leave at most `bytes` of data, but no higher than `limit`.
  package func indexToCompact(leaving bytes: Int, atMost limit: UInt64) -> UInt64 {
    var (place, left): (Int, Int) = (0, dataBytes)
    while left > bytes, entries[place].index < limit {
      place += 1
      left -= entries[place].data?.count ?? 0
    }
    return entries[place].index
  }
}

extension ArraySlice<Entry> {
  fileprivate var dataBytes: Int { indices.reduce(0) { $0 + (self[$1].data?.count ?? 0) } }

  /// The longest prefix that fits into `maxBytes` (encoded), but at least one entry.
  func limited(to maxBytes: Int) -> ArraySlice<Entry> {
    if maxBytes == .max || count <= 1 { return self }
    // Mostly all fit by far. Type, term, index and the length of the data take less than 64 bytes.
    if dataBytes + 64 * count <= maxBytes { return self }
    var size = 0
    for i in indices {
      size += self[i].encodedSize
      if size > maxBytes, i > startIndex { return self[..<i] }
    }
    return self
  }
}
