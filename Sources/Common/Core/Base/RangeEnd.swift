/// Ends of key ranges, as requests have them in `range_end`.
package enum RangeEnd {
  /// The range has no end.
  package static let open: Bytes = [0]

  /// The range ends after all keys with this prefix. As etcd 3.4: clientv3/op.go, getPrefix.
  package static func ofPrefix(_ prefix: Bytes) -> Bytes {
    var end = prefix
    while let last = end.popLast() {
      if last < 0xFF { return end + [last + 1] }
    }
    return open
  }

  /// The range of all keys with this prefix. An empty prefix means all keys, but a request must name a key.
  package static func range(ofPrefix prefix: Bytes) -> (key: Bytes, end: Bytes) {
    (prefix.isEmpty ? [0] : prefix, ofPrefix(prefix))
  }
}
