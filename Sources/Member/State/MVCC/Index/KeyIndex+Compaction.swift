import EtcdBase

extension KeyIndex {
  /// Position of a compaction in the index. It remembers a key, not a node, so that puts, deletes and other
  /// compactions may happen between two slices.
  package struct CompactionCursor: Sendable {
    package let revision: Int64
    fileprivate var next: Bytes = []
    package private(set) var isFinished = false

    package init(revision: Int64) { self.revision = revision }

    fileprivate mutating func advance(to key: Bytes?) {
      if let key { next = key } else { isFinished = true }
    }
  }

  /// Compacts about `keyBudget` more keys and changes, at least one key. Reports each change that no reader at or
  /// above the cursor's revision can reach. The changes of one key are reported ascending and in one slice.
  package mutating func compact(
    _ cursor: inout CompactionCursor, keyBudget: Int, dropped: (Revision, _ isTombstone: Bool) -> Void
  ) {
    var left: Int = max(1, keyBudget)
    while !cursor.isFinished {
      let from = cursor.next
      let (leaf, position, _) = from.withUnsafeBytes { descend(to: $0) }
      var gone: UInt64 = 0
      var index: Int = position
      while index < leaf.count, left > 0 {
        let isGone: Bool = leaf.record(index).compact(at: cursor.revision) { revision, isTombstone in
          left -= 1
          dropped(revision, isTombstone)
        }
        if isGone { gone |= 1 << UInt64(index) }
        (index, left) = (index + 1, left - 1)
      }
      cursor.advance(to: index < leaf.count ? Bytes(leaf.key(index)) : upperFence())
      if gone != 0 {
        leaf.removeRecords(gone)
        keyCount -= gone.nonzeroBitCount
        joinThinNodes()
      }
      if left <= 0 { return }
    }
  }

  /// A copy of the first separator behind the leaf of the last descent. Nil for the last leaf.
  private func upperFence() -> Bytes? {
    for depth in stride(from: height - 1, through: 0, by: -1) {
      let step = path[depth]
      if step.index < step.node.count - 1 { return Bytes(step.node.separator(step.index).key) }
    }
    return nil
  }
}
