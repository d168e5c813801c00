import Glibc

/// A queue of messages between threads. Threads share no other mutable state.
///
/// It has no limit of its own: senders must limit their outstanding messages (see `Limits`). `onFirst` runs on the sending thread
/// when a message arrives in an empty mailbox; event loops use it to wake up.
package final class Mailbox<Message: Sendable>: @unchecked Sendable {
  // `@unchecked` is safe: the variables are only used while `mutex` is held.
  private let mutex: UnsafeMutablePointer<pthread_mutex_t>
  private let arrival: UnsafeMutablePointer<pthread_cond_t>
  private var messages: [Message] = []
  private var isClosed = false
  /// A thread is waiting in `waitForAll`. Otherwise no signal is needed.
  private var isAwaited = false
  private let onFirst: (@Sendable () -> Void)?

  package init(onFirst: (@Sendable () -> Void)? = nil) {
    self.onFirst = onFirst
    mutex = .allocate(capacity: 1)
    arrival = .allocate(capacity: 1)
    pthread_mutex_init(mutex, nil)
    pthread_cond_init(arrival, nil)
  }

  deinit {
    pthread_cond_destroy(arrival)
    pthread_mutex_destroy(mutex)
    arrival.deallocate()
    mutex.deallocate()
  }

  package func post(_ message: Message) {
    pthread_mutex_lock(mutex)
    let wasEmpty = messages.isEmpty
    messages.append(message)
    let wakes = wasEmpty && isAwaited
    pthread_mutex_unlock(mutex)
    // Signal after unlocking, so that the woken thread does not block on the mutex.
    if wakes { pthread_cond_signal(arrival) }
    if wasEmpty { onFirst?() }
  }

  /// Removes and returns all messages, oldest first. Does not wait.
  package func takeAll() -> [Message] {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    return exchange(&messages, with: [])
  }

  /// Waits for messages, then removes and returns all of them. Nil once the mailbox is closed and empty.
  package func waitForAll() -> [Message]? {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    while messages.isEmpty {
      if isClosed { return nil }
      isAwaited = true
      pthread_cond_wait(arrival, mutex)
    }
    isAwaited = false
    return exchange(&messages, with: [])
  }

  /// Closes the mailbox. A waiting thread gets the remaining messages, then nil.
  package func close() {
    pthread_mutex_lock(mutex)
    isClosed = true
    pthread_cond_broadcast(arrival)
    pthread_mutex_unlock(mutex)
  }
}
