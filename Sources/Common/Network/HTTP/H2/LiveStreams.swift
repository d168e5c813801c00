/// The open streams of a connection, by their numbers.
struct LiveStreams {
  private(set) var all: [MessageStream] = []
  /// Finds a stream's place in `all`: a hash table with open addressing. Its size is a power of two and at least twice the count.
  private var slots: [Slot] = []
  /// The position after the last stream that `next` returned.
  private var sweepIndex = 0

  private struct Slot {
    /// 0 if the slot is free.
    var id: Int32 = 0
    var place: Int32 = 0
  }

  var count: Int { all.count }
  var isEmpty: Bool { all.isEmpty }

  /// Numbers grow by two, so a free slot lies between neighbours. Without it, `free` would walk past all open streams.
  private func home(_ id: Int32) -> Int { Int(id) & (slots.count - 1) }

  private func slot(of id: Int32) -> Int? {
    // No stream is 0, but a free slot is.
    if slots.isEmpty || id == 0 { return nil }
    var index = home(id)
    while slots[index].id != id {
      if slots[index].id == 0 { return nil }
      index = (index + 1) & (slots.count - 1)
    }
    return index
  }

  func find(_ id: Int32) -> MessageStream? { slot(of: id).map { all[Int(slots[$0].place)] } }

  mutating func add(_ stream: MessageStream, id: Int32) {
    stream.id = id
    if 2 * (all.count + 1) > slots.count { grow() }
    insert(id, Int32(all.count))
    all.add(stream)
  }

  private mutating func insert(_ id: Int32, _ place: Int32) {
    var index = home(id)
    while slots[index].id != 0 { index = (index + 1) & (slots.count - 1) }
    slots[index] = Slot(id: id, place: place)
  }

  private mutating func grow() {
    slots = Array(repeating: Slot(), count: max(8, 2 * slots.count))
    for stream in all { insert(stream.id, Int32(stream.place)) }
  }

  /// False if the stream was removed before.
  mutating func remove(_ stream: MessageStream) -> Bool {
    guard stream.place >= 0, let slot = slot(of: stream.id) else { return false }
    let place = stream.place
    all.remove(stream)
    stream.place = -1
    free(slot)
    if place < all.count, let moved = self.slot(of: all[place].id) { slots[moved].place = Int32(place) }
    if all.isEmpty, slots.count > 64 { slots = [] }
    return true
  }

  /// Frees a slot. Moves later ones that are not in their home back, so that no search ends too early.
  private mutating func free(_ index: Int) {
    let mask = slots.count - 1
    var free = index
    var next = (index + 1) & mask
    while slots[next].id != 0 {
      // The distance from its home is at least that from the free slot.
      if (next - home(slots[next].id)) & mask >= (next - free) & mask {
        slots[free] = slots[next]
        free = next
      }
      next = (next + 1) & mask
    }
    slots[free] = Slot()
  }

  /// The next `count` streams, round robin.
  mutating func next(_ count: Int) -> [MessageStream] {
    if all.isEmpty { return [] }
    if sweepIndex >= all.count { sweepIndex = 0 }
    let end = min(all.count, sweepIndex + count)
    defer { sweepIndex = end }
    return Array(all[sweepIndex..<end])
  }
}
