/// A heap with the smallest element first. Inlinable: unspecialised, each call would cost hundreds of instructions.
@usableFromInline package struct BinaryHeap<Element: Comparable> {
  @usableFromInline var elements: [Element] = []

  @inlinable package init() {}

  @inlinable package var count: Int { elements.count }
  @inlinable package var first: Element? { elements.first }

  @inlinable package mutating func push(_ element: Element) {
    elements.append(element)
    lift(elements.count - 1)
  }

  @inlinable mutating func lift(_ start: Int) {
    var child: Int = start
    while child > 0, elements[child] < elements[(child - 1) / 2] {
      elements.swapAt(child, (child - 1) / 2)
      child = (child - 1) / 2
    }
  }

  @discardableResult
  @inlinable package mutating func pop() -> Element? {
    guard let last = elements.popLast() else { return nil }
    guard let first = elements.first else { return last }
    elements[0] = last
    sink(0)
    return first
  }

  @inlinable mutating func sink(_ start: Int) {
    var parent = start
    while true {
      var child = 2 * parent + 1
      if child >= elements.count { return }
      if child + 1 < elements.count, elements[child + 1] < elements[child] { child += 1 }
      if !(elements[child] < elements[parent]) { return }
      elements.swapAt(parent, child)
      parent = child
    }
  }
}

extension BinaryHeap {
  /// About `count` elements, evenly spread over the heap.
  @inlinable package func sample(_ count: Int) -> [Element] {
    stride(from: 0, to: elements.count, by: max(1, elements.count / count)).map { elements[$0] }
  }

  /// Checks four elements that `seed` chooses, and drops those that do not pass. Call it with another seed whenever an element is
  /// outdated. Then about a quarter of the heap is outdated, and no step has to visit all of it.
  @inlinable package mutating func weed(seed: UInt64, keeping isWanted: (Element) -> Bool) {
    for step: UInt64 in 0..<4 where !elements.isEmpty {
      // Multiples of the golden ratio spread evenly.
      let place: Int = Int(
        ((seed &* 4 &+ step) &* 0x9E37_79B9_7F4A_7C15).multipliedFullWidth(by: UInt64(elements.count)).high)
      if isWanted(elements[place]) { continue }
      elements.swapAt(place, elements.count - 1)
      elements.removeLast()
      guard place < elements.count else { continue }
      sink(place)
      lift(place)
    }
  }
}
