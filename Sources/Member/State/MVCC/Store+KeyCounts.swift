import EtcdBase

// Current keys below a prefix, for callers of Lock and Campaign. The index alone answers these reads.

extension Store {
  /// Number of keys that exist in `[key, end)`. The cost does not depend on it.
  package func count(below key: Bytes, _ end: Bytes) -> Int { index.countLive(KeyRange(key, end)) }

  /// The revision that created the key, if it exists.
  package func createRevision(of key: Bytes) -> Int64? {
    key.withUnsafeBytes { index.current($0)?.created }
  }

  /// Visits about `count` keys of `[key, end)` with the revisions that created them. Returns the key to continue at,
  /// or nil at the end.
  package func forEachKey(
    from key: Bytes, before end: Bytes, count: Int, _ visit: (ByteSpan, Int64) -> Void
  ) -> Bytes? {
    index.forEach(KeyRange(key, end), at: nil, keyBudget: count) { found in
      visit(found.key.span, found.state.created)
      return true
    }
  }
}
