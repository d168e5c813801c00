import EtcdBase

/// The older changes of one key, ascending, in one block of unsafe memory: 16 bytes a change.
///
/// A key's life lasts from its creation to its deletion. An ended life is followed by a slot with its created
/// revision and version, the tombstone counted. Those of the newest life are in the `KeyRecord`. Versions of single
/// changes are derived by counting back.
struct KeyHistory {
  /// Two words: (main, sub and tombstone bit) of a change, or (created, version and life bit) of an ended life.
  struct Slot {
    var first: Int64
    var second: Int64

    static let lifeBit: Int64 = 1 << 62
    static let tombstoneBit: Int64 = 1 << 61

    static func revision(_ revision: Revision, isTombstone: Bool) -> Slot {
      Slot(first: revision.main, second: revision.sub | (isTombstone ? tombstoneBit : 0))
    }
    static func life(created: Int64, version: Int64) -> Slot {
      Slot(first: created, second: version | lifeBit)
    }

    var isLife: Bool { second & Self.lifeBit != 0 }
    var isTombstone: Bool { second & Self.tombstoneBit != 0 }
    var revision: Revision { Revision(main: first, sub: second & ~Self.tombstoneBit) }
    var version: Int64 { second & ~Self.lifeBit }
  }

  struct Head {
    var count: Int
    var capacity: Int
  }

  private static let headBytes = MemoryLayout<Head>.stride
  private static let firstCapacity = 3

  private let head: UnsafeMutablePointer<Head>

  init(_ block: UnsafeMutableRawPointer) { head = block.assumingMemoryBound(to: Head.self) }

  private var slots: UnsafeMutablePointer<Slot> {
    (UnsafeMutableRawPointer(head) + Self.headBytes).assumingMemoryBound(to: Slot.self)
  }

  func free() { UnsafeMutableRawPointer(head).deallocate() }

  /// Adds a slot at the end. Returns the block to use from now on.
  static func push(_ slot: Slot, to block: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer {
    var history = block.map { KeyHistory($0) } ?? KeyHistory(allocate(capacity: firstCapacity))
    if history.head.pointee.count == history.head.pointee.capacity {
      history = history.moved(toCapacity: history.head.pointee.capacity * 2)
    }
    history.slots[history.head.pointee.count] = slot
    history.head.pointee.count += 1
    return UnsafeMutableRawPointer(history.head)
  }

  /// As `KeyRecord.state(at:)`, for changes below the newest one. `created` and `version` are those of the newest
  /// life.
  func state(at: Int64, created: Int64, version: Int64) -> KeyState? {
    guard let index: Int = newestChange(notAbove: at), !slots[index].isTombstone else { return nil }
    let count: Int = head.pointee.count
    // The slot that ends the change's life. The newest life has none.
    var end: Int = at >= created ? count : index + 1
    while end < count, !slots[end].isLife { end += 1 }
    let (modified, later): (Revision, Int64) = (slots[index].revision, Int64(end - index))
    if end == count { return KeyState(modified: modified, created: created, version: version - later) }
    return KeyState(
      modified: modified, created: slots[end].first, version: slots[end].version + 1 - later)
  }

  /// Finds its slot by halving: a key may have millions of versions.
  private func newestChange(notAbove at: Int64) -> Int? {
    /// The slot of a life counts as the tombstone before it.
    func change(_ index: Int) -> Int { slots[index].isLife ? index - 1 : index }
    var (low, high): (Int, Int) = (0, head.pointee.count)
    while low < high {
      let middle: Int = (low + high) / 2
      if slots[change(middle)].first > at { high = middle } else { low = middle + 1 }
    }
    return low == 0 ? nil : change(low - 1)
  }

  /// As `KeyRecord.renumberTombstone`.
  func renumberTombstone(at old: Revision, to new: Revision) -> Bool {
    var index: Int = newestChange(notAbove: old.main) ?? -1
    while index >= 0, slots[index].isLife || slots[index].revision > old { index -= 1 }
    guard index >= 0, slots[index].revision == old else { return false }
    slots[index] = .revision(new, isTombstone: true)
    return true
  }

  func forEachRevision(_ visit: (Revision, _ isTombstone: Bool) -> Void) {
    for index in 0..<head.pointee.count where !slots[index].isLife {
      visit(slots[index].revision, slots[index].isTombstone)
    }
  }

  /// Drops the changes before the newest one that is not above `at`, and that one too if it is a tombstone below
  /// `at`. Returns the block to use from now on, or nil if nothing is left.
  func compact(at: Int64, dropped: (Revision, _ isTombstone: Bool) -> Void) -> UnsafeMutableRawPointer? {
    guard var cut: Int = newestChange(notAbove: at) else { return UnsafeMutableRawPointer(head) }
    if slots[cut].isTombstone, slots[cut].first < at { cut += 2 }  // with the slot of its life
    for index in 0..<cut where !slots[index].isLife {
      dropped(slots[index].revision, slots[index].isTombstone)
    }
    return removeFirst(cut)
  }

  private func removeFirst(_ cut: Int) -> UnsafeMutableRawPointer? {
    let left = head.pointee.count - cut
    if left == 0 {
      free()
      return nil
    }
    if cut == 0 { return UnsafeMutableRawPointer(head) }
    UnsafeMutableRawPointer(slots).copyMemory(
      from: slots + cut, byteCount: left * MemoryLayout<Slot>.stride)
    head.pointee.count = left
    if left > Self.firstCapacity, left * 4 > head.pointee.capacity { return UnsafeMutableRawPointer(head) }
    let capacity = max(left, Self.firstCapacity)
    return capacity == head.pointee.capacity
      ? UnsafeMutableRawPointer(head) : UnsafeMutableRawPointer(moved(toCapacity: capacity).head)
  }

  private func moved(toCapacity capacity: Int) -> KeyHistory {
    let other = KeyHistory(Self.allocate(capacity: capacity))
    other.slots.update(from: slots, count: head.pointee.count)
    other.head.pointee.count = head.pointee.count
    free()
    return other
  }

  private static func allocate(capacity: Int) -> UnsafeMutableRawPointer {
    let block = UnsafeMutableRawPointer.allocate(
      byteCount: headBytes + capacity * MemoryLayout<Slot>.stride, alignment: MemoryLayout<Slot>.alignment)
    block.bindMemory(to: Head.self, capacity: 1).initialize(to: Head(count: 0, capacity: capacity))
    (block + headBytes).bindMemory(to: Slot.self, capacity: capacity)
    return block
  }
}
