/// A dictionary whose keys are objects, and whose values are visited in the order of their insertion.
///
/// An ordinary dictionary would order them by the addresses of the objects, so a simulation could not be repeated.
package struct ObjectTable<Value> {
  private var entries: [ObjectIdentifier: (order: UInt64, value: Value)] = [:]
  private var insertions: UInt64 = 0

  package init() {}

  package var count: Int { entries.count }
  package var isEmpty: Bool { entries.isEmpty }
  /// Sorts them, so it is not for the path of every request.
  package var values: [Value] { isEmpty ? [] : entries.values.sorted { $0.order < $1.order }.map(\.value) }

  package subscript(key: ObjectIdentifier) -> Value? {
    get { entries[key]?.value }
    set {
      insertions += 1
      entries[key] = newValue.map { (insertions, $0) }
    }
  }

  @discardableResult
  package mutating func removeValue(forKey key: ObjectIdentifier) -> Value? {
    entries.removeValue(forKey: key)?.value
  }

  package mutating func removeAll(where isRemoved: (Value) -> Bool) {
    entries = entries.filter { !isRemoved($0.value.value) }
  }
}

extension ObjectTable: Sendable where Value: Sendable {}
