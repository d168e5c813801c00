import EtcdEvent

/// Brings the results of other threads to the loop. A thread gets a sender, which reaches one receiver and nothing else.
package final class Completions: Sendable {
  let waiting: Inbox<@Sendable () -> Void>

  /// Whoever watches `wake` must call `deliver`.
  package init(_ wake: Wake) { waiting = Inbox(wake: wake) }

  /// Call it on the loop. Any thread may call the sender; `receiver` then runs on the loop.
  package func sender<Value: Sendable>(to receiver: @escaping (Value) -> Void) -> @Sendable (Value) -> Void {
    let sender = Sender(to: receiver, through: waiting)
    return { sender.send($0) }
  }

  package func deliver() { for completion in waiting.takeAll() { completion() } }
}

/// A receiver captures state of the loop, and may hold the last reference to it. So the receiver must be released on the loop too,
/// whichever thread drops the sender.
private final class Sender<Value: Sendable>: Sendable {
  private final class Slot: @unchecked Sendable {
    // `@unchecked` is safe: only the loop uses it.
    var receiver: ((Value) -> Void)?
  }

  private let slot: Slot = Slot()
  private let waiting: Inbox<@Sendable () -> Void>

  init(to receiver: @escaping (Value) -> Void, through waiting: Inbox<@Sendable () -> Void>) {
    slot.receiver = receiver
    self.waiting = waiting
  }

  deinit { waiting.post { [slot] in slot.receiver = nil } }

  func send(_ value: Value) { waiting.post { [slot] in slot.receiver?(value) } }
}
