import EtcdBase

/// The changes that are not compacted yet. Watchers that are behind are served from it.
package protocol ChangeHistory {
  /// The last revision whose changes can all be scanned. It lags behind the store during a large deletion.
  var completeRevision: Int64 { get }
  /// Visits the changes from `from` to the end of revision `through` in order, until `visit` returns false.
  func scan(from: Revision, through: Int64, _ visit: (StoredChange) -> Bool)
  /// The record that a change replaced. Empty if the key did not exist, nil if the record is compacted or damaged.
  func previousRecord(of change: Change) -> Bytes?

  // For a history that is partly on disk.

  /// Some changes or previous records may not be in memory.
  var isCold: Bool { get }
  /// What the two methods below have requested is still being fetched.
  var isHistoryWaitingForDisk: Bool { get }
  /// As `scan`, but stops at a change that is not in memory, has it fetched, and returns its revision.
  func scanInMemory(from: Revision, through: Int64, _ visit: (StoredChange) -> Bool) -> Revision?
  /// False if `previousRecord` would wait for the disk. The record is then fetched.
  func hasPreviousRecordInMemory(of key: ByteSpan, before main: Int64) -> Bool
  /// True if no compaction above this revision has begun to remove rows.
  func hasRows(from revision: Int64) -> Bool
}

extension ChangeHistory {
  package var isCold: Bool { false }
  package var isHistoryWaitingForDisk: Bool { false }
  package func hasPreviousRecordInMemory(of key: ByteSpan, before main: Int64) -> Bool { true }
  package func hasRows(from revision: Int64) -> Bool { false }

  package func scanInMemory(from: Revision, through: Int64, _ visit: (StoredChange) -> Bool) -> Revision? {
    scan(from: from, through: through, visit)
    return nil
  }
}

/// A change in its row, valid during one visit. Most rows concern no watcher, so nothing is copied yet.
package struct StoredChange: ~Escapable {
  let revision: Revision
  let isDelete: Bool
  private let isCreate: Bool
  let key: ByteSpan
  private let record: ByteSpan
  /// The row is damaged. Its key is empty unless that part is intact.
  let isDamaged: Bool

  @_lifetime(copy key, copy record)
  package init(
    revision: Revision, isDelete: Bool, isCreate: Bool, key: ByteSpan,
    record: ByteSpan, isDamaged: Bool = false
  ) {
    (self.revision, self.isDelete, self.isCreate) = (revision, isDelete, isCreate)
    self.key = key
    self.record = record
    self.isDamaged = isDamaged
  }

  package var copied: Change {
    if isDelete { return Change(deleting: Bytes(key), at: revision) }
    return Change(
      revision: revision, isDelete: false, isCreate: isCreate, key: Bytes(key), record: Bytes(record))
  }
}
