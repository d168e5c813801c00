import EtcdBase

/// The children of a directory, in the order of their names.
///
/// They are kept in sorted chunks. A listing therefore needs no sorting, no insertion moves all children, and the first write after a
/// copy duplicates only one chunk and the list of chunks.
struct V2Children: Sequence {
  struct Entry {
    let name: V2Name
    var node: V2Node
  }

  /// None is empty.
  private var chunks: [[Entry]] = []
  private(set) var count: Int = 0

  var isEmpty: Bool { count == 0 }

  subscript(name: V2Name) -> V2Node? {
    let place: Place = locate(name)
    return place.isTaken ? chunks[place.chunk][place.slot].node : nil
  }

  /// Adds or replaces a child, and returns the replaced one.
  @discardableResult
  mutating func set(_ name: V2Name, _ node: V2Node) -> V2Node? {
    let place: Place = locate(name)
    if place.isTaken { return exchange(&chunks[place.chunk][place.slot].node, with: node) }
    if chunks.isEmpty { chunks.append([]) }
    chunks[place.chunk].insert(Entry(name: name, node: node), at: place.slot)
    count += 1
    if chunks[place.chunk].count > Limits.V2.chunkChildren {
      let full: [Entry] = chunks[place.chunk]
      chunks[place.chunk] = Array(full[..<(full.count / 2)])
      chunks.insert(Array(full[(full.count / 2)...]), at: place.chunk + 1)
    }
    return nil
  }

  mutating func remove(_ name: V2Name) {
    let place: Place = locate(name)
    guard place.isTaken else { return }
    chunks[place.chunk].remove(at: place.slot)
    count -= 1
    if chunks[place.chunk].isEmpty { chunks.remove(at: place.chunk) }
  }

  // MARK: Searching

  private struct Place {
    var chunk: Int
    var slot: Int
    var isTaken: Bool
  }

  /// Where the child of this name is, or belongs.
  private func locate(_ name: V2Name) -> Place {
    if chunks.isEmpty { return Place(chunk: 0, slot: 0, isTaken: false) }
    let chunk: Int = Self.first(in: 1..<chunks.count) { name < chunks[$0][0].name } - 1
    let entries: [Entry] = chunks[chunk]
    let slot: Int = Self.first(in: entries.indices) { !(entries[$0].name < name) }
    return Place(chunk: chunk, slot: slot, isTaken: slot < entries.count && entries[slot].name == name)
  }

  /// A binary search. Returns the end of the range if no position passes.
  private static func first(in range: Range<Int>, where passes: (Int) -> Bool) -> Int {
    var low: Int = range.lowerBound
    var high: Int = range.upperBound
    while low < high {
      let middle: Int = (low + high) / 2
      if passes(middle) { high = middle } else { low = middle + 1 }
    }
    return low
  }

  // MARK: Iterating

  struct Iterator: IteratorProtocol {
    fileprivate let chunks: [[Entry]]
    fileprivate var chunk: Int = 0
    fileprivate var slot: Int = 0

    mutating func next() -> Entry? {
      guard chunk < chunks.count else { return nil }
      let entry: Entry = chunks[chunk][slot]
      slot += 1
      if slot == chunks[chunk].count {
        chunk += 1
        slot = 0
      }
      return entry
    }
  }

  func makeIterator() -> Iterator { Iterator(chunks: chunks) }

  /// The chunks, last first, for a reader that releases each one when it has read it.
  var reversedChunks: [[Entry]] { chunks.reversed() }
}
