import EtcdBase

/// Pairs of small buckets whose key is too long for the engine. In etcd, names of users and roles have no limit.
///
/// They are in a table of their own. The key is the bucket's number and the SHA-256 of the long key. The value is the
/// length of the long key, the long key and its value.
package enum LongKey {
  package static let table = "long"

  package static func isLong(_ key: Bytes) -> Bool { key.count > Limits.Store.keyBytes }

  package static func name(_ bucket: Bucket, _ key: Bytes) -> Bytes {
    [bucket.rawValue] + key.withUnsafeBytes { Digest256.of($0) }
  }

  /// A name that is damaged counts for `Bucket.meta`.
  package static func bucket(of name: UnsafeRawBufferPointer) -> Bucket {
    name.first.flatMap(Bucket.init(rawValue:)).flatMap { $0 == .key ? nil : $0 } ?? .meta
  }

  package static func pack(_ key: Bytes, _ value: Bytes) -> Bytes {
    withUnsafeBytes(of: UInt32(key.count).littleEndian) { Bytes($0) } + key + value
  }

  /// True if a pair from an unchecked file can be unpacked.
  package static func isWhole(_ packed: UnsafeRawBufferPointer) -> Bool {
    packed.count >= 4 && Int(packed.u32(0)) <= packed.count - 4
  }

  package static func unpack(_ packed: UnsafeRawBufferPointer) -> (key: Bytes, value: Bytes) {
    if !isWhole(packed) { damaged("a long key does not fit its pair of \(packed.count) bytes") }
    let count: Int = Int(packed.u32(0))
    return (Bytes(packed[4..<4 + count]), Bytes(packed[(4 + count)...]))
  }
}
