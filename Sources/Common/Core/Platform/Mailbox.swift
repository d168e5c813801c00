/// A queue of messages between threads. Threads share no other mutable state.
///
/// It has no limit of its own: senders must limit their outstanding messages (see `Limits`). `onFirst` runs on the sending thread
/// when a message arrives in an empty mailbox; event loops use it to wake up.
package final class Mailbox<Message: Sendable>: @unchecked Sendable {
  // `@unchecked` is safe: the variables are only used while `arrival` is locked.
  private let arrival: Condition = Condition()
  private var messages: [Message] = []
  private var isClosed = false
  /// A thread is waiting in `waitForAll`. Otherwise no signal is needed.
  private var isAwaited = false
  private let onFirst: (@Sendable () -> Void)?

  package init(onFirst: (@Sendable () -> Void)? = nil) { self.onFirst = onFirst }

  package func post(_ message: Message) {
    arrival.lock()
    let wasEmpty = messages.isEmpty
    messages.append(message)
    let wakes = wasEmpty && isAwaited
    arrival.unlock()
    // Signal after unlocking, so that the woken thread does not block on the mutex.
    if wakes { System.current.wake(arrival) }
    if wasEmpty { onFirst?() }
  }

  /// Removes and returns all messages, oldest first. Does not wait.
  package func takeAll() -> [Message] {
    arrival.lock()
    defer { arrival.unlock() }
    return exchange(&messages, with: [])
  }

  /// Waits for messages, then removes and returns all of them. Nil once the mailbox is closed and empty.
  package func waitForAll() -> [Message]? {
    arrival.lock()
    defer { arrival.unlock() }
    while messages.isEmpty {
      if isClosed { return nil }
      isAwaited = true
      System.current.wait(for: arrival)
    }
    isAwaited = false
    return exchange(&messages, with: [])
  }

  /// Closes the mailbox. A waiting thread gets the remaining messages, then nil.
  package func close() {
    arrival.lock()
    isClosed = true
    System.current.wake(arrival)
    arrival.unlock()
  }
}
