/// A range of keys as in a request: one key, `[key, end)`, or everything from `key` on. As etcd 3.4: an empty end
/// means a single key, an end of one zero byte means no end.
package struct KeyRange: Equatable, Sendable {
  package enum End: Equatable, Sendable {
    case single, open
    case before(Bytes)
  }
  package var key: Bytes
  package var end: End

  package init(_ key: Bytes, _ rangeEnd: Bytes) {
    self.key = key
    end = rangeEnd.isEmpty ? .single : rangeEnd == [0] ? .open : .before(rangeEnd)
  }
  package static let everything = KeyRange([], [0])
  package var isSingle: Bool { end == .single }

  /// The end as requests have it.
  package var rangeEnd: Bytes {
    switch end {
    case .single: []
    case .open: RangeEnd.open
    case .before(let end): end
    }
  }

  /// Not for a single key.
  package func holds(_ other: ByteSpan) -> Bool {
    guard key.withSpan({ compareBytes($0, other) <= 0 }) else { return false }
    guard case .before(let end) = end else { return true }
    return end.withSpan { compareBytes(other, $0) < 0 }
  }
}
