import EtcdBase
import EtcdWire

/// Collects the content of a log, record by record. As etcd 3.4: wal/wal.go, ReadAll.
struct WALReplay {
  private let start: WALSnapshot
  var contents = WALContents()
  private(set) var hasMetadata = false
  /// Index of the last entry read, including those before the snapshot.
  private(set) var lastIndex: UInt64 = 0
  /// Every recorded snapshot, oldest first.
  private(set) var snapshots: [WALSnapshot] = []
  /// The Raft configuration in the records of those snapshots, by index. Only Go etcd writes it, since 3.5.
  private(set) var confStates: [UInt64: ConfState] = [:]

  init(from start: WALSnapshot) { self.start = start }

  /// The recorded snapshots whose index is committed.
  var committedSnapshots: [WALSnapshot] { snapshots.filter { $0.index <= contents.state.commit } }

  /// Reads to the end. True if the end is torn.
  mutating func run(_ reader: WALReader, takesEntries: Bool) throws(WALError) -> Bool {
    while true {
      switch try reader.next() {
      case .end: return false
      case .torn: return true
      case .record(let record):
        guard let kind = WALRecordKind(rawValue: record.kind) else { throw reader.damaged(.unknownKind) }
        if kind == .entry, !takesEntries { continue }
        let damage: WALDamage?
        do throws(DecodeError) { damage = try add(kind, record.data) } catch { damage = .undecodable }
        if let damage { throw reader.damaged(damage) }
      }
    }
  }

  private mutating func add(
    _ kind: WALRecordKind, _ data: UnsafeRawBufferPointer
  ) throws(DecodeError) -> WALDamage? {
    switch kind {
    case .entry: return add(try Entry(decoding: data.span))
    case .state: return add(try HardState(decoding: data.span))
    case .metadata:
      let metadata = Bytes(data)
      if hasMetadata, metadata != contents.metadata { return .metadata }
      contents.metadata = metadata
      hasMetadata = true
    case .snapshot:
      let snapshot = try WALSnapshot(decoding: data.span)
      snapshots.append(snapshot)
      confStates[snapshot.index] = Self.confState(inSnapshotRecord: data)
      // The log need not record the snapshot that it is opened at: Go's etcd also continues without.
      if snapshot.index == start.index, snapshot.term != start.term { return .snapshotTerm }
    case .checksum: break
    case .mark: return .unknownKind
    }
    return nil
  }

  /// Field 3 of walpb.Snapshot. `WALSnapshot` does not declare it, because every record written here would then have the field.
  private static func confState(inSnapshotRecord data: UnsafeRawBufferPointer) -> ConfState? {
    var reader: WireReader = WireReader(data.span)
    while let tag: UInt32 = try? reader.tag(), tag != 0 {
      if tag == 3 << 3 | 2 { return try? ConfState(decoding: reader.raw()) }
      guard (try? reader.skip(tag)) != nil else { break }
    }
    return nil
  }

  // The checksum does not cover a record's type, and an entry without data looks like a state. So a flipped bit can
  // turn one into the other. Their terms reveal it, since terms only grow.

  private mutating func add(_ state: HardState) -> WALDamage? {
    if state.term < contents.state.term { return .undecodable }
    contents.state = state
    return nil
  }

  /// An entry at or before the last one replaces it and everything behind it: a new leader overwrote the end of the
  /// log.
  private mutating func add(_ entry: Entry) -> WALDamage? {
    lastIndex = entry.index
    if entry.index <= start.index { return nil }
    let position = entry.index - start.index - 1
    if position > UInt64(contents.entries.count) { return .gap }
    let isKnown = entry.type == .normal || entry.type == .confChange || entry.type == .confChangeV2
    // The first one may be older than the snapshot, and be replaced later.
    let former = position > 0 ? contents.entries[Int(position) - 1].term : 0
    if !isKnown || entry.term < former { return .undecodable }
    // A state has its vote, an id of 64 random bits, where an entry has its term.
    let highest = max(former, contents.state.term, start.term)
    if entry.term > highest, entry.term - highest > 2 * Limits.Raft.termLeap { return .undecodable }
    contents.entries.removeSubrange(Int(position)...)
    contents.entries.append(entry)
    return nil
  }
}
