import Synchronization

/// A value that all threads of one server share, such as its DNS cache or its disk.
///
/// Use it instead of a mutable global variable, which all servers in the simulator would share. An access takes a lock, so code on the path
/// of a request keeps the value that it has read.
package final class PerProcess<Value>: Sendable {
  private let make: @Sendable () -> Value

  /// - Parameter make: returns the initial value. If several threads make it at once, all of them get the first one.
  // Its address is its key. If the compiler could build the object statically, it would give each module a copy of its own.
  @inline(never) package init(_ make: @escaping @Sendable () -> Value) { self.make = make }

  package var value: Value {
    get {
      let values = System.current.values
      return (values.box(for: self) ?? values.insert(Box(make()), for: self, replaces: false)).value
    }
    set { _ = System.current.values.insert(Box(newValue), for: self, replaces: true) }
  }
}

/// The values of one process.
package final class ProcessValues: Sendable {
  private let boxes: Mutex<[ObjectIdentifier: any Sendable]> = Mutex([:])

  package init() {}

  fileprivate func box<Value>(for key: PerProcess<Value>) -> Box<Value>? {
    boxes.withLock { $0[ObjectIdentifier(key)] } as? Box<Value>
  }

  /// Returns the box that is stored afterwards.
  fileprivate func insert<Value>(_ box: Box<Value>, for key: PerProcess<Value>, replaces: Bool) -> Box<Value> {
    boxes.withLock { boxes in
      if !replaces, let stored = boxes[ObjectIdentifier(key)] as? Box<Value> { return stored }
      boxes[ObjectIdentifier(key)] = box
      return box
    }
  }
}

private final class Box<Value>: @unchecked Sendable {
  // `@unchecked` is safe only if every thread may use the value.
  let value: Value
  init(_ value: Value) { self.value = value }
}
