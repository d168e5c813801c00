import EtcdBase

/// A bounded table of tokens in which one user cannot displace the tokens of the others.
///
/// When the table is full, the user with the most tokens loses the one that was used least recently. So each of `n` users can keep
/// `capacity / n` tokens, whatever the others do. A look-up takes constant time, and a change logarithmic time in the number of users.
struct TokenTable<Value> {
  private struct Entry {
    var token: Key
    var value: Value
    var owner: Int
    /// The tokens of a user form a ring, ordered by their last use.
    var previous: Int
    var next: Int
  }

  private struct Owner {
    var name: String
    var count: Int
    /// The entry that was used least recently. The one before it in the ring was used last.
    var oldest: Int
    /// The owner's position in `heap`.
    var rank: Int
  }

  private let capacity: Int
  private var entries: Slab<Entry> = Slab()
  private var slots: [Key: Int] = [:]
  private var owners: Slab<Owner> = Slab()
  /// By name. Names compare as bytes, as in `AuthStore`.
  private var ownerSlots: [Key: Int] = [:]
  /// The owners as a binary max-heap, ordered by their numbers of tokens.
  private var heap: [Int] = []
  /// All slots of `entries` are below this number.
  private var slotLimit: Int = 0
  /// The slot at which the next sweep continues.
  private var cursor: Int = 0

  init(capacity: Int) { self.capacity = capacity }

  var count: Int { slots.count }

  /// Adds a token, or replaces it. Evicts another one if the table is full.
  mutating func insert(_ token: Key, of user: String, _ value: Value) {
    if let slot = slots[token] { remove(slot) }
    if count >= capacity, let largest = heap.first { remove(owners[largest].oldest) }
    let slot: Int = entries.insert(Entry(token: token, value: value, owner: -1, previous: -1, next: -1))
    slots[token] = slot
    slotLimit = max(slotLimit, slot + 1)
    let owner: Int = ownerSlots[Key(user)] ?? addOwner(user)
    entries[slot].owner = owner
    link(slot)
    siftUp(owner)
  }

  /// Looks a token up and counts it as used. `isValid` may update its value; if it returns false, the token is removed.
  mutating func use(_ token: Key, if isValid: (inout Value) -> Bool) -> (user: String, value: Value)? {
    guard let slot = slots[token] else { return nil }
    guard isValid(&entries[slot].value) else {
      remove(slot)
      return nil
    }
    let owner: Int = entries[slot].owner
    if entries[slot].next != owners[owner].oldest {
      unlink(slot)
      link(slot)
    }
    return (owners[owner].name, entries[slot].value)
  }

  mutating func removeAll(of user: String) {
    guard let owner = ownerSlots[Key(user)] else { return }
    for _ in 0..<owners[owner].count { remove(owners[owner].oldest) }
  }

  /// Checks up to `limit` tokens, continuing after those of the previous call, and removes the expired ones.
  mutating func sweep(limit: Int, isExpired: (Value) -> Bool) {
    var left: Int = min(limit, count)
    while left > 0 {
      if cursor >= slotLimit { cursor = 0 }
      if entries.contains(cursor) {
        if isExpired(entries[cursor].value) { remove(cursor) }
        left -= 1
      }
      cursor += 1
    }
    if count == 0, slotLimit > 0 { self = TokenTable(capacity: capacity) }
  }

  private mutating func remove(_ slot: Int) {
    unlink(slot)
    let entry: Entry = entries.remove(at: slot)
    slots[entry.token] = nil
    if owners[entry.owner].count == 0 { removeOwner(entry.owner) } else { siftDown(entry.owner) }
  }

  // MARK: The ring of a user

  /// Makes an entry the most recently used one of its owner.
  private mutating func link(_ slot: Int) {
    let owner: Int = entries[slot].owner
    if owners[owner].count == 0 { (owners[owner].oldest, entries[slot].previous) = (slot, slot) }
    let oldest: Int = owners[owner].oldest
    let newest: Int = entries[oldest].previous
    entries[slot].previous = newest
    entries[slot].next = oldest
    entries[newest].next = slot
    entries[oldest].previous = slot
    owners[owner].count += 1
  }

  private mutating func unlink(_ slot: Int) {
    let (owner, previous, next): (Int, Int, Int) = (
      entries[slot].owner, entries[slot].previous, entries[slot].next
    )
    entries[previous].next = next
    entries[next].previous = previous
    if owners[owner].oldest == slot { owners[owner].oldest = next }
    owners[owner].count -= 1
  }

  // MARK: The heap of users

  private mutating func addOwner(_ user: String) -> Int {
    let owner: Int = owners.insert(Owner(name: user, count: 0, oldest: -1, rank: heap.count))
    ownerSlots[Key(user)] = owner
    heap.append(owner)
    return owner
  }

  private mutating func removeOwner(_ owner: Int) {
    let last: Int = heap[heap.count - 1]
    swapRanks(owner, last)
    heap.removeLast()
    ownerSlots[Key(owners.remove(at: owner).name)] = nil
    // The owner had a single token, so those below it have one each, and the one in its place can only be too large.
    if last != owner { siftUp(last) }
  }

  private mutating func siftUp(_ owner: Int) {
    while owners[owner].rank > 0 {
      let parent: Int = heap[(owners[owner].rank - 1) / 2]
      if owners[parent].count >= owners[owner].count { return }
      swapRanks(owner, parent)
    }
  }

  private mutating func siftDown(_ owner: Int) {
    while case let left = 2 * owners[owner].rank + 1, left < heap.count {
      let isRightLarger: Bool = left + 1 < heap.count && owners[heap[left + 1]].count > owners[heap[left]].count
      let child: Int = heap[isRightLarger ? left + 1 : left]
      if owners[owner].count >= owners[child].count { return }
      swapRanks(owner, child)
    }
  }

  private mutating func swapRanks(_ first: Int, _ second: Int) {
    let (a, b): (Int, Int) = (owners[first].rank, owners[second].rank)
    heap.swapAt(a, b)
    owners[first].rank = b
    owners[second].rank = a
  }
}
