import EtcdBase

extension Limits {
  /// Leases.
  package enum Lease {
    /// Cost of the revocations that are proposed and not applied yet: 1 for each key, and `revokeCost` for each lease. Other
    /// writes wait behind them. One lease may cost more.
    static var pendingRevokeCost: Int { 4_096 }
    static var revokeCost: Int { 16 }
    /// Deadlines checked in one turn, or set by a new leader. Most that are checked belong to leases that were renewed since.
    package static var deadlinesPerTurn: Int { 2_048 }
    /// An expired lease that still exists after this time is revoked again. As etcd 3.4: lease/lessor.go.
    static var revokeRetryInterval: TimeSpan { .seconds(3) }
    /// Interval between checkpoints of a long lease. As etcd 3.4: lease/lessor.go.
    static var checkpointInterval: TimeSpan { .seconds(300) }
    /// Checkpoints in one log entry. As etcd 3.4: lease/lessor.go.
    static var checkpointsPerEntry: Int { 1_000 }
  }

  /// One transaction. `--max-txn-ops` bounds each list of operations.
  enum Txn {
    /// Operations and comparisons with everything nested in it. etcd 3.4 bounds each list only.
    static var operations: Int { 10_000 }
    /// Rows that the ranges of a writing transaction may read together. It is applied in one step. A read-only
    /// transaction is sent in slices and has no such bound.
    static var rangeRows: Int { 10_000 }
    /// Keys of the index that count as one such row, when a range at a past revision visits them.
    static var visitedKeysPerRow: Int { 128 }
    /// Bytes that the reply of a writing transaction may have. It is built whole.
    static var replyBytes: Int { 64 * 1024 * 1024 }
    /// Cost of all comparisons, in keys compared in the index: two milliseconds, since they run in one step. Keys count
    /// as they are compared, up to the first comparison that fails.
    static var comparedKeys: Int { 100_000 }
    /// Cost of all comparisons if all of them hold, the most expensive one not counted. Keys may change before the
    /// transaction is applied.
    static var comparedKeysAtWorst: Int { 1_000_000 }
  }
}

extension Limits.Compaction {
  /// Keys of the index, and their old versions, in one slice: a tenth of a millisecond, so that requests hardly wait.
  static var sliceKeys: Int { 256 }
  /// Rows found but not removed yet, 24 bytes each. Removing many at once touches fewer pages.
  static var pendingRows: Int { 1_000_000 }
  /// A compaction pauses while more writes than this wait for a commit.
  package static var unsealedOperations: Int { 20_000 }
}

extension Limits.DiskReads {
  /// A request that must run in one step waits for its rows at most this often, and then reads them on the event loop. A cold tree takes
  /// one round per level, so only a page cache that is too small for the request gets this far.
  package static var rounds: Int { 16 }
}

extension Limits.Events {
  /// The keys that a diagnosis looks up to tell whether a deletion was undone. It does so on the event loop.
  static var comparedKeys: Int { 1_000 }
}

extension Limits.Mirror {
  /// Keys of one copy. Their numbers have 31 bits.
  static var copiedKeys: Int { Int(Int32.max) }
  /// The TTL of the leases in a snapshot of a copy: long enough to read their keys after a restore, and for their holders to return.
  static var restoredLeaseSeconds: Int64 { 600 }
}

extension Limits.Page {
  /// Keys with a lease that one search for locks looks at: some 20 ms in all.
  static var leasedKeys: Int { 200_000 }
  /// Of them in one turn of the loop, and of one lease: as much as a small range.
  static var leasedKeysPerTurn: Int { 2_000 }
  /// Holders and waiters after which that search ends. They are sorted in one turn.
  static var foundLockKeys: Int { 10_000 }
  /// Deleted keys of a folder that are looked at to tell when it last had a key: a millisecond.
  static var deletedKeys: Int { 20_000 }
}

extension Limits.Range {
  /// Rows, and their bytes, that are answered at once.
  package static var sliceRows: Int { 1_000 }
  package static var sliceBytes: Int { 1024 * 1024 }
  /// Bytes of values that one range may be sorted by. More are refused.
  static var sortedValueBytes: Int { 64 * 1024 * 1024 }
}

extension Limits.Repair {
  /// Replaced rows that the hash of a compaction notes, in 2 MB. With more, it searches the index for each old row.
  static var replacedRows: Int { 90_000 }
}

extension Limits.Store {
  /// Keys that a member deletes in one step. A larger deletion writes this many rows in each turn.
  package static var deletionSliceKeys: Int { 2_000 }
  /// After a backlog of entries has deleted this many slices of keys, deletions above this fraction of a slice are deferred too.
  static var burstSlices: Int { 8 }
  /// Beyond this many deferred deletions, they are not. Finding the deletion of a hidden key takes a linear search.
  static var burstDeletions: Int { 2_048 }
  /// A turn writes one more row of a deletion for every 32 bytes of later writes. This bounds the writes that wait in memory.
  package static var waitingBytesPerDeletedKey: Int { 32 }
}
