import EtcdBase

// Large deletions. Their keys are hidden at once: a leaf's live bits are cleared together, and no record is read. The records get
// their tombstones later, in slices. Until then such a record is neither live nor dead.

/// A deletion whose keys are hidden, while some of their records have no tombstone yet.
struct DeferredDeletion {
  /// The revision of its first key. The others follow in key order.
  let revision: Revision
  let count: Int
  /// Its first and its last key.
  let span: ClosedRange<Key>
  /// The keys of a revoked lease. Nil if it deletes all keys of the span.
  let listed: LeasedKeys?
  /// Number of tombstones written so far. Their keys lie before `next`.
  var doneCount: Int = 0
  var next: Bytes

  init(at revision: Revision, count: Int, first: Bytes, last: Bytes, listed: LeasedKeys? = nil) {
    (self.revision, self.count, self.listed) = (revision, count, listed)
    (span, next) = (Key(first)...Key(last), first)
  }

  /// True if the record's key is in the lease or the span.
  func covers(_ record: KeyRecord) -> Bool {
    if let listed { return listed.contains(record) }
    return span.upperBound.bytes.withUnsafeBytes { compareBytes(record.key, $0) <= 0 }
      && span.lowerBound.bytes.withUnsafeBytes { compareBytes($0, record.key) <= 0 }
  }
}

extension KeyIndex {
  /// One key of a deferred deletion has got its tombstone.
  struct Tombstone {
    let key: UnsafeRawBufferPointer
    let revision: Revision
    /// The revision of the deleted put, if the key must still be detached from its lease.
    let leasedPut: Revision?
  }

  // MARK: Hiding

  /// Deletes the `count` keys of a range, at least one. Their changes count from `revision`. Costs one step for each leaf.
  mutating func deferDeletion(of range: KeyRange, count: Int, at revision: Revision) -> DeferredDeletion {
    let rank: Int = rank(range.key)
    guard let first: Bytes = liveKey(rank: rank), let last: Bytes = liveKey(rank: rank + count - 1) else {
      broken("the index counts keys it does not find")
    }
    let hidden: Int = first.withUnsafeBytes { first in
      last.withUnsafeBytes { Self.hide(root, from: first, through: $0) }
    }
    invariant(hidden == count, "\(hidden) of \(count) keys are hidden")
    return add(DeferredDeletion(at: revision, count: count, first: first, last: last))
  }

  /// Nil bounds lie outside the node. Returns the number of keys.
  private static func hide(
    _ node: KeyNode, from first: UnsafeRawBufferPointer?, through last: UnsafeRawBufferPointer?
  )
    -> Int
  {
    if node.isLeaf {
      let start: Int = first.map { node.lowerBound($0).position } ?? 0
      let end: Int = last.map { node.lowerBound($0).position + 1 } ?? node.count
      return node.clearLive(KeyNode.mask(end) & ~KeyNode.mask(start))
    }
    let (start, end): (Int, Int) = (
      first.map(node.childIndex) ?? 0, last.map(node.childIndex) ?? node.count - 1
    )
    var total: Int = 0
    for child in start...end where node.counts[child] > 0 {
      let count: Int = hide(
        node.child(child), from: child == start ? first : nil, through: child == end ? last : nil)
      node.counts[child] -= count
      total += count
    }
    return total
  }

  /// The same for the keys of a lease. Nil if none of them exists. Costs one descent for each leaf that has some.
  mutating func deferDeletion(of keys: LeasedKeys, at revision: Revision) -> DeferredDeletion? {
    var rest = keys.all.makeIterator()
    var next: KeyRecord? = rest.next()
    guard let first: KeyRecord = next else { return nil }
    var (last, count): (KeyRecord, Int) = (first, 0)
    while let record: KeyRecord = next {
      let (leaf, start, isFound) = descend(to: record.key)
      invariant(isFound, "a lease has a key that the index lacks")
      var slots: UInt64 = 0
      for position in start..<leaf.count where leaf.record(position) == next {
        slots |= 1 << UInt64(position)
        (last, next) = (leaf.record(position), rest.next())
      }
      let hidden: Int = leaf.clearLive(slots)
      countPath(-hidden)
      count += hidden
    }
    guard count > 0 else { return nil }
    return add(
      DeferredDeletion(at: revision, count: count, first: Bytes(first.key), last: Bytes(last.key), listed: keys)
    )
  }

  private mutating func add(_ deletion: DeferredDeletion) -> DeferredDeletion {
    liveCount -= deletion.count
    deferred.append(deletion)
    return deletion
  }

  /// The revision of the deletion that has hidden a record.
  func deletion(of record: KeyRecord) -> Revision {
    guard let first = deferred.first(where: { record.modified < $0.revision && $0.covers(record) }) else {
      broken("a key is hidden without a deletion")
    }
    return first.revision
  }

  // MARK: Tombstones

  /// Visits up to `budget` records for the oldest deferred deletion, and reports its tombstones in their order. Returns the
  /// number of records.
  mutating func continueDeletion(budget: Int, _ report: (Tombstone) -> Void) -> Int {
    var deletion: DeferredDeletion = deferred[0]
    let slice: [KeyRecord] =
      deletion.listed.map { Array($0.records(from: deletion.next).prefix(budget)) }
      ?? Array(records(from: deletion.next).prefix(budget))
    guard let last: KeyRecord = slice.last else { broken("the index lost keys of a deletion") }
    for record in slice where deletion.doneCount < deletion.count {
      let revision = Revision(
        main: deletion.revision.main, sub: deletion.revision.sub + Int64(deletion.doneCount))
      var leasedPut: Revision?
      if record.modified > deletion.revision {
        // If the key was put again meanwhile, that put has added the tombstone, but could not know its number.
        guard record.renumberTombstone(at: deletion.revision, to: revision) else { continue }
      } else {
        if record.isDead { continue }
        if record.isLeased, deletion.listed == nil { leasedPut = record.modified }
        record.tombstone(at: revision)
      }
      deletion.doneCount += 1
      report(Tombstone(key: record.key, revision: revision, leasedPut: leasedPut))
    }
    deletion.next = Bytes(last.key) + [0]
    if deletion.doneCount == deletion.count { deferred.removeFirst() } else { deferred[0] = deletion }
    return slice.count
  }
}
