import EtcdBase

/// Finds the watchers of a key: a hash table for single keys and an interval tree for ranges.
///
/// Watchers of the same key or range share one group, so that many watchers of one prefix cost one tree node. Groups,
/// entries and table are plain structs in arrays and refer to each other by index. A key is stored
/// once, in one allocation with its range end. Measured against a hash with Go's tree in `mvcc/watcher_group.go`.
struct WatchIndex: ~Copyable {
  private struct Group {
    var keyLength: UInt32
    /// Length of the range end, or one of the two constants below.
    var endLength: UInt32
    var hash: UInt32
    /// First entry of the group. Also the link of the free list.
    var head: Int32
    // Tree links; unused by groups of single keys.
    var left: Int32
    var right: Int32
    /// The group with the greatest end in this subtree.
    var furthest: Int32
    var priority: UInt32
  }

  private struct Entry {
    var watcher: Int32
    var group: Int32
    var previous: Int32
    /// Next entry of the group. Also the link of the free list.
    var next: Int32
  }

  private static let single = UInt32.max
  private static let endless = UInt32.max - 1
  private static let none: Int32 = -1

  private var groups: [Group] = []
  /// For each group, the key's bytes and then those of the range end. They are kept apart, so that a group is cheap to copy.
  private var texts: [Bytes] = []
  private var freeGroup = none
  private(set) var liveGroups = 0
  private var entries: [Entry] = []
  private var freeEntry = none
  /// Open addressing with linear probing. Holds group numbers, or -1 for a free slot. The size is a power of two.
  private var table: [Int32] = Array(repeating: none, count: 8)
  private var root = none
  private var random: SeededRandom
  private var stack: [Int32] = []

  init(seed: UInt64) { random = SeededRandom(seed: seed) }

  /// Adds a watcher. Returns its entry for `remove`.
  mutating func insert(watcher: Int32, key: Bytes, extent: KeyRange.End) -> Int32 {
    let end: Bytes
    let endLength: UInt32
    switch extent {
    case .single: (end, endLength) = ([], Self.single)
    case .before(let bytes): (end, endLength) = (bytes, UInt32(bytes.count))
    case .open: (end, endLength) = ([], Self.endless)
    }
    return key.withSpan { key in
      end.withSpan { end in
        addEntry(watcher, to: groupFor(key: key, end: end, endLength: endLength))
      }
    }
  }

  /// Adds a watcher with the key and extent of an entry of another index.
  mutating func insert(watcher: Int32, like entry: Int32, of other: borrowing WatchIndex) -> Int32 {
    let model: Int32 = other.entries[Int(entry)].group
    let endLength: UInt32 = other.groups[Int(model)].endLength
    return addEntry(
      watcher, to: other.withBounds(of: model) { groupFor(key: $0, end: $1, endLength: endLength) })
  }

  /// The first watcher that passes and has the key and extent of an entry of another index.
  func firstWatcher(like entry: Int32, of other: borrowing WatchIndex, where passes: (Int32) -> Bool) -> Int32?
  {
    let number: Int32 = other.entries[Int(entry)].group
    let model: Group = other.groups[Int(number)]
    let place: Int = other.withBounds(of: number) {
      findPlace(hash: model.hash, key: $0, end: $1, endLength: model.endLength)
    }
    var next: Int32 = table[place] == Self.none ? Self.none : groups[Int(table[place])].head
    while next != Self.none, !passes(entries[Int(next)].watcher) { next = entries[Int(next)].next }
    return next == Self.none ? nil : entries[Int(next)].watcher
  }

  /// The key or range that the entry watches.
  func keys(of entry: Int32) -> KeyRange {
    let group: Int32 = entries[Int(entry)].group
    return withBounds(of: group) {
      KeyRange(Bytes($0), groups[Int(group)].endLength == Self.endless ? RangeEnd.open : Bytes($1))
    }
  }

  /// True if the entry watches any key from `first` through `last`.
  func watches(_ entry: Int32, from first: ByteSpan, through last: ByteSpan) -> Bool {
    let group: Int32 = entries[Int(entry)].group
    if compare(keyOf: group, last) > 0 { return false }
    return groups[Int(group)].endLength == Self.single
      ? compare(keyOf: group, first) >= 0 : ends(group, after: first)
  }

  mutating func remove(entry: Int32) {
    let old = entries[Int(entry)]
    if old.previous != Self.none {
      entries[Int(old.previous)].next = old.next
    } else {
      groups[Int(old.group)].head = old.next
    }
    if old.next != Self.none { entries[Int(old.next)].previous = old.previous }
    entries[Int(entry)].next = freeEntry
    freeEntry = entry
    if groups[Int(old.group)].head == Self.none { dropGroup(old.group) }
  }

  /// Appends the watchers of `key`, each once, in no particular order.
  mutating func match(_ key: ByteSpan, into watchers: inout [Int32]) {
    if liveGroups == 0 { return }
    let end: ByteSpan = ByteSpan()
    let place = findPlace(hash: groupHash(key: key, end: end), key: key, end: end, endLength: Self.single)
    if table[place] != Self.none { appendEntries(of: table[place], into: &watchers) }
    if root != Self.none { stab(key, into: &watchers) }
  }

  private func appendEntries(of group: Int32, into watchers: inout [Int32]) {
    var entry = groups[Int(group)].head
    while entry != Self.none {
      watchers.append(entries[Int(entry)].watcher)
      entry = entries[Int(entry)].next
    }
  }

  // MARK: Entries and groups

  private mutating func addEntry(_ watcher: Int32, to group: Int32) -> Int32 {
    let next = groups[Int(group)].head
    let entry = Entry(watcher: watcher, group: group, previous: Self.none, next: next)
    let place: Int32
    if freeEntry != Self.none {
      place = freeEntry
      freeEntry = entries[Int(place)].next
      entries[Int(place)] = entry
    } else {
      place = Int32(entries.count)
      entries.append(entry)
    }
    if next != Self.none { entries[Int(next)].previous = place }
    groups[Int(group)].head = place
    return place
  }

  private mutating func groupFor(
    key: ByteSpan, end: ByteSpan, endLength: UInt32
  ) -> Int32 {
    let hash = groupHash(key: key, end: end)
    let place = findPlace(hash: hash, key: key, end: end, endLength: endLength)
    if table[place] != Self.none { return table[place] }
    let group = newGroup(key: key, end: end, endLength: endLength, hash: hash)
    table[place] = group
    liveGroups += 1
    if liveGroups * 4 > table.count * 3 { growTable() }
    if endLength != Self.single { root = insertNode(group, below: root) }
    return group
  }

  private mutating func newGroup(
    key: ByteSpan, end: ByteSpan, endLength: UInt32, hash: UInt32
  ) -> Int32 {
    var text: Bytes = []
    text.reserveCapacity(key.count + end.count)
    text += key
    text += end
    let place: Int32 = freeGroup != Self.none ? freeGroup : Int32(groups.count)
    let group = Group(
      keyLength: UInt32(key.count), endLength: endLength, hash: hash, head: Self.none,
      left: Self.none, right: Self.none, furthest: place, priority: UInt32(truncatingIfNeeded: random.next()))
    if freeGroup != Self.none {
      freeGroup = groups[Int(place)].head
      groups[Int(place)] = group
      texts[Int(place)] = text
    } else {
      groups.append(group)
      texts.append(text)
    }
    return place
  }

  private mutating func dropGroup(_ group: Int32) {
    if groups[Int(group)].endLength != Self.single { root = eraseNode(group, below: root) }
    removeFromTable(group)
    texts[Int(group)] = []
    groups[Int(group)].head = freeGroup
    freeGroup = group
    liveGroups -= 1
  }

  @inline(__always)
  private func withBounds<Value>(of group: Int32, _ body: (_ key: ByteSpan, _ end: ByteSpan) -> Value) -> Value
  {
    let keyLength = Int(groups[Int(group)].keyLength)
    return texts[Int(group)].withSpan { body($0.extracting(..<keyLength), $0.extracting(keyLength...)) }
  }

  private func compare(keyOf group: Int32, _ other: ByteSpan) -> Int {
    withBounds(of: group) { key, _ in compareBytes(key, other) }
  }
  private func compare(endOf group: Int32, _ other: ByteSpan) -> Int {
    withBounds(of: group) { _, end in compareBytes(end, other) }
  }

  // MARK: The hash table

  /// `Hasher` has a secret key for each process, so no client can make the keys of others collide. Only positions in
  /// the table depend on it, no result.
  private func groupHash(key: ByteSpan, end: ByteSpan) -> UInt32 {
    var hasher: Hasher = Hasher()
    hasher.combine(bytes: key)
    if !end.isEmpty {
      hasher.combine(bytes: end)
      hasher.combine(end.count)
    }
    return UInt32(truncatingIfNeeded: hasher.finalize())
  }

  /// Position of the group, or the free one where it belongs.
  private func findPlace(
    hash: UInt32, key: ByteSpan, end: ByteSpan, endLength: UInt32
  ) -> Int {
    let mask = table.count - 1
    var place = Int(hash) & mask
    while table[place] != Self.none {
      let group = groups[Int(table[place])]
      if group.hash == hash, group.endLength == endLength,
        withBounds(of: table[place], { $0.equals(key) && $1.equals(end) })
      {
        return place
      }
      place = (place + 1) & mask
    }
    return place
  }

  private mutating func growTable() {
    let old = table
    table = Array(repeating: Self.none, count: old.count * 2)
    let mask = table.count - 1
    for group in old where group != Self.none {
      var place = Int(groups[Int(group)].hash) & mask
      while table[place] != Self.none { place = (place + 1) & mask }
      table[place] = group
    }
  }

  /// Moves later groups of the probe sequence back, so that no tombstones accumulate.
  private mutating func removeFromTable(_ group: Int32) {
    let mask = table.count - 1
    var hole = Int(groups[Int(group)].hash) & mask
    while table[hole] != group { hole = (hole + 1) & mask }
    var place = (hole + 1) & mask
    while table[place] != Self.none {
      let home = Int(groups[Int(table[place])].hash) & mask
      if (place - home) & mask >= (place - hole) & mask {
        table[hole] = table[place]
        hole = place
      }
      place = (place + 1) & mask
    }
    table[hole] = Self.none
  }

  // MARK: The interval tree: a treap ordered by key, then end; each node knows the furthest end below it

  private mutating func stab(_ key: ByteSpan, into watchers: inout [Int32]) {
    stack.removeAll(keepingCapacity: true)
    stack.append(root)
    while let node = stack.popLast() {
      let group = groups[Int(node)]
      if !ends(group.furthest, after: key) { continue }
      if group.left != Self.none { stack.append(group.left) }
      if compare(keyOf: node, key) > 0 { continue }
      if ends(node, after: key) { appendEntries(of: node, into: &watchers) }
      if group.right != Self.none { stack.append(group.right) }
    }
  }

  private func ends(_ node: Int32, after key: ByteSpan) -> Bool {
    let group = groups[Int(node)]
    return group.endLength == Self.endless || compare(endOf: node, key) > 0
  }

  private func compareEnds(_ a: Int32, _ b: Int32) -> Int {
    let x = groups[Int(a)]
    let y = groups[Int(b)]
    if x.endLength == Self.endless || y.endLength == Self.endless {
      return (x.endLength == Self.endless ? 1 : 0) - (y.endLength == Self.endless ? 1 : 0)
    }
    return withBounds(of: b) { compare(endOf: a, $1) }
  }

  private func precedes(_ a: Int32, _ b: Int32) -> Bool {
    let order = withBounds(of: b) { key, _ in compare(keyOf: a, key) }
    return order != 0 ? order < 0 : compareEnds(a, b) < 0
  }

  private mutating func refresh(_ node: Int32) {
    let left = groups[Int(node)].left
    let right = groups[Int(node)].right
    var furthest = node
    if left != Self.none { furthest = later(furthest, groups[Int(left)].furthest) }
    if right != Self.none { furthest = later(furthest, groups[Int(right)].furthest) }
    groups[Int(node)].furthest = furthest
  }

  private func later(_ a: Int32, _ b: Int32) -> Int32 { compareEnds(b, a) > 0 ? b : a }

  private mutating func insertNode(_ node: Int32, below top: Int32) -> Int32 {
    if top == Self.none { return node }
    if groups[Int(node)].priority > groups[Int(top)].priority {
      let (left, right) = split(top, at: node)
      groups[Int(node)].left = left
      groups[Int(node)].right = right
      refresh(node)
      return node
    }
    if precedes(node, top) {
      groups[Int(top)].left = insertNode(node, below: groups[Int(top)].left)
    } else {
      groups[Int(top)].right = insertNode(node, below: groups[Int(top)].right)
    }
    refresh(top)
    return top
  }

  private mutating func split(_ top: Int32, at node: Int32) -> (Int32, Int32) {
    if top == Self.none { return (Self.none, Self.none) }
    if precedes(top, node) {
      let (left, right) = split(groups[Int(top)].right, at: node)
      groups[Int(top)].right = left
      refresh(top)
      return (top, right)
    }
    let (left, right) = split(groups[Int(top)].left, at: node)
    groups[Int(top)].left = right
    refresh(top)
    return (left, top)
  }

  private mutating func eraseNode(_ node: Int32, below top: Int32) -> Int32 {
    invariant(top != Self.none, "a watched range is in its tree")
    if top == node { return merge(groups[Int(top)].left, groups[Int(top)].right) }
    if precedes(node, top) {
      groups[Int(top)].left = eraseNode(node, below: groups[Int(top)].left)
    } else {
      groups[Int(top)].right = eraseNode(node, below: groups[Int(top)].right)
    }
    refresh(top)
    return top
  }

  private mutating func merge(_ a: Int32, _ b: Int32) -> Int32 {
    if a == Self.none { return b }
    if b == Self.none { return a }
    if groups[Int(a)].priority > groups[Int(b)].priority {
      groups[Int(a)].right = merge(groups[Int(a)].right, b)
      refresh(a)
      return a
    }
    groups[Int(b)].left = merge(a, groups[Int(b)].left)
    refresh(b)
    return b
  }
}
