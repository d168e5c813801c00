/// Knows its place in an array without an order, so that its removal takes constant time.
@usableFromInline package protocol Listed: AnyObject {
  /// Only the array's `add` and `remove` set it.
  var place: Int { get set }
}

extension Array where Element: Listed {
  @inlinable package mutating func add(_ element: Element) {
    element.place = count
    append(element)
  }

  /// The last element moves to the free place.
  @inlinable package mutating func remove(_ element: Element) {
    let last = removeLast()
    guard last !== element else { return }
    self[element.place] = last
    last.place = element.place
  }
}
