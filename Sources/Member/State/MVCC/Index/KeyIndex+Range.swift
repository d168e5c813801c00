import EtcdBase

extension KeyIndex {
  /// A position between two keys. Valid until the index changes.
  struct Place {
    var leaf: KeyNode
    var position: Int
    /// The record behind it.
    var record: KeyRecord { leaf.record(position) }
  }

  /// One visited key. The bytes are valid until the index changes.
  package struct Visited {
    let record: KeyRecord
    package let state: KeyState
    package var key: UnsafeRawBufferPointer { record.key }
    /// Of the key's newest change.
    package var isLeased: Bool { record.isLeased }
  }

  /// Number of keys that exist now in the range. Costs one or two descents, however many there are.
  package func countLive(_ range: KeyRange) -> Int {
    switch range.end {
    case .single: range.key.withUnsafeBytes { current($0) != nil } ? 1 : 0
    case .open: liveCount - rank(range.key)
    case .before(let end): max(0, rank(end) - rank(range.key))
    }
  }

  /// Number of existing and deleted keys in a range with an end, counted until `bound`. Costs one step for each leaf.
  func countRecords(_ range: KeyRange, until bound: Int) -> Int {
    let (start, end): (Place, Place?) = (range.key.withUnsafeBytes { seek($0) }, endPlace(range))
    var (next, total): (KeyNode?, Int) = (start.leaf, -start.position)
    while let leaf: KeyNode = next, total < bound {
      if let end, leaf == end.leaf { return total + end.position }
      (next, total) = (leaf.next, total + leaf.count)
    }
    return total
  }

  /// Number of existing keys before `key`.
  package func rank(_ key: Bytes) -> Int {
    key.withUnsafeBytes { key in
      var total = 0
      var node = root
      for _ in 0..<height {
        let index = node.childIndex(for: key)
        for other in 0..<index { total += node.counts[other] }
        node = node.child(index)
      }
      return total + node.liveBefore(node.lowerBound(key).position)
    }
  }

  /// The existing key with `rank` existing keys before it. Nil if there are fewer. Costs one descent.
  package func liveKey(rank: Int) -> Bytes? {
    guard rank >= 0, rank < liveCount else { return nil }
    var left = rank
    var node = root
    for _ in 0..<height {
      var index = 0
      while left >= node.counts[index] {
        left -= node.counts[index]
        index += 1
      }
      node = node.child(index)
    }
    for position in 0..<node.count where node.isLive(position) {
      if left == 0 { return Bytes(node.record(position).key) }
      left -= 1
    }
    broken("the index counts more living keys than it holds")
  }

  /// Visits the keys of the range that exist at main revision `at` (nil: now), in order, until `visit` returns false.
  /// `visit` must not change the index.
  package func forEach(_ range: KeyRange, at: Int64?, _ visit: (Visited) -> Bool) {
    _ = forEach(range, at: at, keyBudget: .max, visit)
  }

  /// The same for about `keyBudget` keys of the index, existing or deleted (whole leaves, at least one). Returns the
  /// key to continue at, or nil if the range has ended or `visit` returned false.
  func forEach(_ range: KeyRange, at: Int64?, keyBudget: Int, _ visit: (Visited) -> Bool)
    -> Bytes?
  {
    if range.isSingle {
      visitSingle(range.key, at: at, visit)
      return nil
    }
    var left = keyBudget
    var place = range.key.withUnsafeBytes { seek($0) }
    let end = endPlace(range)
    while true {
      let isLast = place.leaf == end?.leaf
      let stop = isLast ? end?.position ?? 0 : place.leaf.count
      left -= stop - place.position
      while place.position < stop {
        defer { place.position += 1 }
        guard let state = state(place, at: at) else { continue }
        if !visit(Visited(record: place.record, state: state)) { return nil }
      }
      guard !isLast, let next = place.leaf.next else { return nil }
      if left <= 0 { return Bytes(next.record(0).key) }
      place = Place(leaf: next, position: 0)
      guard at == nil, next.liveTotal == 0 else { continue }
      // Millions of deleted keys may follow. The counts lead past them.
      guard let key: Bytes = liveKey(rank: rank(Bytes(place.record.key))) else { return nil }
      if case .before(let end) = range.end, compareBytes(key, end) >= 0 { return nil }
      place = key.withUnsafeBytes { seek($0) }
    }
  }

  /// The records from `key` on, of existing and deleted keys. The tree must keep its shape meanwhile.
  func records(from key: Bytes) -> some Sequence<KeyRecord> {
    sequence(state: key.withUnsafeBytes { seek($0) }) { (place: inout Place) -> KeyRecord? in
      if place.position == place.leaf.count {
        guard let next: KeyNode = place.leaf.next else { return nil }
        place = Place(leaf: next, position: 0)
      }
      place.position += 1
      return place.leaf.record(place.position - 1)
    }
  }

  private func visitSingle(_ key: Bytes, at: Int64?, _ visit: (Visited) -> Bool) {
    key.withUnsafeBytes { key in
      guard let place: Place = place(of: key), let state: KeyState = state(place, at: at) else { return }
      _ = visit(Visited(record: place.record, state: state))
    }
  }

  private func seek(_ key: UnsafeRawBufferPointer) -> Place {
    var node = root
    for _ in 0..<height { node = node.child(node.childIndex(for: key)) }
    return Place(leaf: node, position: node.lowerBound(key).position)
  }

  /// The end of the range. Nil for the end of the index. A reversed range ends where it begins.
  private func endPlace(_ range: KeyRange) -> Place? {
    guard case .before(let end) = range.end else { return nil }
    let last = compareBytes(end, range.key) < 0 ? range.key : end
    return last.withUnsafeBytes { seek($0) }
  }
}
