import EtcdBase

/// Waits for the events of one loop, and calls their callbacks. Only the loop's thread may use it.
package protocol Poller: AnyObject {
  /// Gets the context as its last argument. The others are libevent's, and have no meaning.
  typealias Callback = @convention(c) (Int32, Int16, UnsafeMutableRawPointer?) -> Void

  /// The event does not fire before it is added.
  func makeEvent(_ trigger: Trigger, _ callback: Callback, context: UnsafeMutableRawPointer) -> OpaquePointer
  func add(_ event: OpaquePointer)
  /// For a timer. An earlier time is replaced.
  func add(_ event: OpaquePointer, after span: TimeSpan)
  func remove(_ event: OpaquePointer)
  func free(_ event: OpaquePointer)
  /// The callback of a wake calls this first, so that only a later signal triggers it again.
  func acknowledge(wake: Int32)

  /// Runs the callbacks of the events that are due. With `waits`, it first blocks until there is one.
  func poll(waits: Bool)
}

package enum Trigger: Equatable {
  /// Fires once each time that it is added.
  case timer
  /// Fires in every turn in which bytes, a connection, an error or the end of the input are waiting.
  case readable(Int32)
  /// Fires once each time that it is added.
  case writable(Int32)
  case wake(Int32)
  case signal(Int32)
}
