import EtcdBase
import EtcdWire

extension KeyRange: Hashable {
  package func hash(into hasher: inout Hasher) {
    hasher.combine(Key(key))
    if case .before(let end) = end { hasher.combine(Key(end)) }
  }
}

extension KeyRange {
  package func watch(from revision: Int64) -> WatchCreateRequest {
    WatchCreateRequest(key: key, rangeEnd: rangeEnd, startRevision: revision)
  }

  /// The keys in both ranges; nil if there are none.
  package func common(with other: KeyRange) -> KeyRange? {
    guard overlaps(other) else { return nil }
    if isSingle { return self }
    if other.isSingle { return other }
    let endsFirst: Bool = other.end == .open || end != .open && Key(rangeEnd) < Key(other.rangeEnd)
    return KeyRange(max(Key(key), Key(other.key)).bytes, endsFirst ? rangeEnd : other.rangeEnd)
  }

  package func overlaps(_ other: KeyRange) -> Bool { begins(before: other) && other.begins(before: self) }

  /// This range starts below the end of the other.
  private func begins(before other: KeyRange) -> Bool {
    switch other.end {
    case .single: compareBytes(key, other.key) <= 0
    case .open: true
    case .before(let end): compareBytes(key, end) < 0
    }
  }
}

extension TxnRequest {
  /// The keys that either branch may change, with those of nested transactions.
  package var writtenRanges: [KeyRange] {
    (success + failure).flatMap { operation -> [KeyRange] in
      switch operation.request {
      case .requestPut(let put)?: [KeyRange(put.key, [])]
      case .requestDeleteRange(let delete)?: [KeyRange(delete.key, delete.rangeEnd)]
      case .requestTxn(let inner)?: inner.writtenRanges
      case .requestRange?, nil: []
      }
    }
  }
}
