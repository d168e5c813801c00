/// Stores many small elements by index, and reuses free indices. Cheaper than separate objects or a dictionary.
///
/// An index is valid until its element is removed. Then it may belong to a new element.
@usableFromInline package struct Slab<Element> {
  @usableFromInline var elements: [Element?] = []
  private var free: [Int] = []
  package init() {}

  package var count: Int { elements.count - free.count }

  package mutating func insert(_ element: Element) -> Int {
    if let index = free.popLast() {
      elements[index] = element
      return index
    }
    elements.append(element)
    return elements.count - 1
  }

  @discardableResult
  package mutating func remove(at index: Int) -> Element {
    guard let element = elements[index] else { broken("slab index \(index) is empty") }
    elements[index] = nil
    free.append(index)
    return element
  }

  /// Inlinable: unspecialised, each read would cost 900 instructions. An index that is not in use stops the process.
  @inlinable package subscript(index: Int) -> Element {
    _read { yield elements[index]! }
    _modify { yield &elements[index]! }
  }

  package func contains(_ index: Int) -> Bool { index >= 0 && index < elements.count && elements[index] != nil }
  /// The indices in use, ascending.
  package var indices: [Int] { elements.indices.filter { elements[$0] != nil } }
}
