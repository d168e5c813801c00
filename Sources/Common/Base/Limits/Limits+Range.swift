extension Limits {
  /// One range request. Small ranges are answered at once, large ones in slices as their client reads them.
  package enum Range {
    /// Rows, and their bytes, that are answered at once.
    package static let sliceRows = 1_000
    package static let sliceBytes = 1024 * 1024
    /// Time of one turn of the loop for ranges answered at once. Further ones are treated like large ranges, so that a
    /// read of one key does not wait behind very many of them.
    package static let immediateTimePerTurn = TimeSpan.milliseconds(5)
    /// Time of one turn that all large ranges share.
    package static let slicedTimePerTurn = TimeSpan.microseconds(300)
    /// Some work is counted in rows or nodes. There, so many bytes of a value count as one more row.
    package static let rowBytes: Int = 1024
    /// Rows, and bytes, computed between two looks at the clock.
    package static let stepRows = 128
    package static let stepBytes = 64 * 1024
    /// Rows in memory of all ranges that are sorted by something else than the key: 40 bytes each, twice that while
    /// sorting. Another such range waits.
    package static let sortedRows = 2_000_000
    /// Bytes of values that one range may be sorted by. More are refused.
    package static let sortedValueBytes = 64 * 1024 * 1024
  }
}
