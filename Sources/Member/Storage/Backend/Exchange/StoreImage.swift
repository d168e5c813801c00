import EtcdBase

/// A file with the whole content of a store. Reading does not change it.
package protocol StoreImage: BoltSource {
  /// Checks the whole file against the rules of its format.
  func check() throws(BoltError)
  /// Size in bytes, including free pages.
  var sizeBytes: Int64 { get }
}

extension BoltReader: StoreImage {}

extension StoreImage {
  /// The value of a key. Nil if the bucket or the key does not exist.
  package func value(_ bucket: Bucket, _ key: Key) throws(BoltError) -> Bytes? {
    guard let place = bucketNames.firstIndex(of: bucket.name.bytes) else { return nil }
    var found: Bytes?
    try scan(place, after: nil) { name, value in
      let order = key.bytes.withUnsafeBytes { compareBytes(name, $0) }
      if order == 0 { found = Bytes(value) }
      return order < 0
    }
    return found
  }

  /// All pairs of a small bucket, in order. Empty if the bucket does not exist.
  package func pairs(_ bucket: Bucket) throws(BoltError) -> [(key: Bytes, value: Bytes)] {
    guard let place: Int = bucketNames.firstIndex(of: bucket.name.bytes) else { return [] }
    var pairs: [(key: Bytes, value: Bytes)] = []
    try scan(place, after: nil) { key, value in
      pairs.append((Bytes(key), Bytes(value)))
      return true
    }
    return pairs
  }

  /// Index of the last log entry in the store. 0 if it is not stored.
  package func consistentIndex() throws(BoltError) -> UInt64 {
    try value(.meta, MetaKey.consistentIndex).flatMap { $0.withSpan(MetaKey.decode) } ?? 0
  }
}
