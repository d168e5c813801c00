import EtcdBase

/// The keys that `key` and `range_end` of a request select.
struct KeyRange {
  let start: Bytes
  /// Exclusive; nil if there is no end.
  private let end: Bytes?

  init(_ key: Bytes, _ rangeEnd: Bytes = []) {
    start = key
    end = rangeEnd.isEmpty ? key + [0] : rangeEnd == [0] ? nil : rangeEnd
  }

  func contains(_ key: Bytes) -> Bool {
    !key.lexicographicallyPrecedes(start) && end.map(key.lexicographicallyPrecedes) ?? true
  }

  func contains(_ other: KeyRange) -> Bool {
    guard contains(other.start) else { return false }
    guard let end else { return true }
    return other.end.map { !end.lexicographicallyPrecedes($0) } ?? false
  }
}
