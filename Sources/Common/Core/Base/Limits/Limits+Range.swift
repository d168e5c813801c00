extension Limits {
  /// One range request. Small ranges are answered at once, large ones in slices as their client reads them.
  package enum Range {
    /// Rows, and their bytes, that are answered at once.
    package static var sliceRows: Int { 1_000 }
    package static var sliceBytes: Int { 1024 * 1024 }
    /// Time of one turn of the loop for ranges answered at once. Further ones are treated like large ranges, so that a
    /// read of one key does not wait behind very many of them.
    package static var immediateTimePerTurn: TimeSpan { .milliseconds(5) }
    /// Time of one turn that all large ranges share.
    package static var slicedTimePerTurn: TimeSpan { .microseconds(300) }
    /// Some work is counted in rows or nodes. There, so many bytes of a value count as one more row.
    package static var rowBytes: Int { 1024 }
    /// Rows, and bytes, computed between two looks at the clock.
    package static var stepRows: Int { 128 }
    package static var stepBytes: Int { 64 * 1024 }
    /// Rows in memory of all ranges that are sorted by something else than the key: 40 bytes each, twice that while
    /// sorting. Another such range waits.
    package static var sortedRows: Int { 2_000_000 }
    /// Bytes of values that one range may be sorted by. More are refused.
    package static var sortedValueBytes: Int { 64 * 1024 * 1024 }
  }
}
