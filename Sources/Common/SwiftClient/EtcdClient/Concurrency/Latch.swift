import NIOCore
import Synchronization

/// An event that happens once, and that any number of tasks can wait for.
final class Latch: Sendable {
  private struct State {
    var isOpen: Bool = false
    var waiters: [Int: AsyncStream<Never>.Continuation] = [:]
    var lastWaiter: Int = 0
  }

  private let state: Mutex<State> = Mutex(State())

  var isOpen: Bool { state.withLock { $0.isOpen } }

  func open() {
    let waiters = state.withLock { state in
      state.isOpen = true
      return state.waiters
    }
    for waiter in waiters.values { waiter.finish() }
  }

  /// Returns whether the latch is open. It also returns when the deadline passes or the task is cancelled.
  @discardableResult
  func wait(until deadline: ContinuousClock.Instant? = nil) async -> Bool {
    let (end, waiter) = AsyncStream<Never>.makeStream()
    let id: Int? = state.withLock { state in
      guard !state.isOpen else { return nil }
      state.lastWaiter += 1
      state.waiters[state.lastWaiter] = waiter
      return state.lastWaiter
    }
    guard let id else { return true }
    let timer = deadline.map { ClientThread.deadlines.schedule(at: $0) { waiter.finish() } }
    for await _ in end {}
    timer?.cancel()
    state.withLock { $0.waiters[id] = nil }
    return isOpen
  }
}
