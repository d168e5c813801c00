extension Limits {
  /// One transaction. `--max-txn-ops` bounds each list of operations.
  package enum Txn {
    /// Operations and comparisons with everything nested in it. etcd 3.4 bounds each list only.
    package static var operations: Int { 10_000 }
    /// Rows that the ranges of a writing transaction may read together. It is applied in one step. A read-only
    /// transaction is sent in slices and has no such bound.
    package static var rangeRows: Int { 10_000 }
    /// Keys of the index that count as one such row, when a range at a past revision visits them.
    package static var visitedKeysPerRow: Int { 128 }
    /// Bytes that the reply of a writing transaction may have. It is built whole.
    package static var replyBytes: Int { 64 * 1024 * 1024 }
    /// Cost of all comparisons, in keys compared in the index: two milliseconds, since they run in one step. Keys count
    /// as they are compared, up to the first comparison that fails.
    package static var comparedKeys: Int { 100_000 }
    /// Cost of all comparisons if all of them hold, the most expensive one not counted. Keys may change before the
    /// transaction is applied.
    package static var comparedKeysAtWorst: Int { 1_000_000 }
  }
}
