import EtcdBase
import EtcdCLI

/// Adds up the sizes of keys by prefix: `/registry/pods/` for `/registry/pods/a/b` at a depth of two.
struct PrefixSizes {
  struct Share: Equatable {
    var keys: Int64 = 0
    var keyBytes: Int64 = 0
    /// Number of keys whose values were read, and the size of those values in bytes.
    var measured: Int64 = 0
    var measuredBytes: Int64 = 0

    /// Bytes of keys and values. Values that were not read are estimated from those that were, or from `average` if
    /// there are none.
    func bytes(otherwise average: Double) -> Int64 {
      if measured == keys { return keyBytes + measuredBytes }
      let value = measured > 0 ? Double(measuredBytes) / Double(measured) : average
      return keyBytes + Int64(value * Double(keys))
    }

    mutating func add(_ other: Share) {
      keys += other.keys
      keyBytes += other.keyBytes
      measured += other.measured
      measuredBytes += other.measuredBytes
    }
  }

  let depth: Int
  private var shares: [Key: Share] = [:]
  /// Sum of all prefixes beyond `Limits.Etcdctl.spacePrefixes`.
  private(set) var others = Share()
  private(set) var total = Share()

  init(depth: Int) { self.depth = max(1, depth) }

  /// - Parameter value: its size in bytes. Nil: only the key was read.
  mutating func add(_ key: Bytes, value: Int?) {
    let share = Share(
      keys: 1, keyBytes: Int64(key.count), measured: value == nil ? 0 : 1, measuredBytes: Int64(value ?? 0))
    total.add(share)
    let prefix = Key(Self.prefix(of: key, depth: depth))
    if shares.count < Limits.Etcdctl.spacePrefixes || shares[prefix] != nil {
      shares[prefix, default: Share()].add(share)
    } else {
      others.add(share)
    }
  }

  /// See `Key.folderLength`.
  static func prefix(of key: Bytes, depth: Int) -> Bytes {
    key.withSpan { Bytes($0.prefix(Key.folderLength($0, depth: depth))) }
  }

  /// Estimated size in bytes of a value that was not read.
  var average: Double { total.measured > 0 ? Double(total.measuredBytes) / Double(total.measured) : 0 }

  /// Returns the `count` largest prefixes, the largest first, and the sum of all others.
  func largest(_ count: Int) -> (
    top: [(prefix: Bytes, keys: Int64, bytes: Int64)], rest: (keys: Int64, bytes: Int64)
  ) {
    let average = average
    var all = shares.map {
      (prefix: $0.key.bytes, keys: $0.value.keys, bytes: $0.value.bytes(otherwise: average))
    }
    all.sort { $0.bytes != $1.bytes ? $0.bytes > $1.bytes : compareBytes($0.prefix, $1.prefix) < 0 }
    var rest = (keys: others.keys, bytes: others.bytes(otherwise: average))
    for item in all.dropFirst(count) {
      rest.keys += item.keys
      rest.bytes += item.bytes
    }
    return (Array(all.prefix(count)), rest)
  }
}
