import EtcdBase
import EtcdPlatform
import Synchronization

/// Runs each blocking look-up on a thread of its own, so that one that hangs delays no other. Callers with the same query share a look-up.
final class LookupThreads<Query: Hashable & Sendable, Reply: Sendable>: Sendable {
  private struct State {
    var callers: [Query: [@Sendable (Reply) -> Void]] = [:]
    /// Queries beyond `Limits.Resolver.threads`, oldest first. Each `Resolver` bounds its own.
    var queue: [Query] = []
  }

  private let state: Mutex<State> = Mutex(State())
  private let lookUp: @Sendable (Query) -> Reply

  init(_ lookUp: @escaping @Sendable (Query) -> Reply) { self.lookUp = lookUp }

  /// Calls `done` on the thread of the look-up.
  func start(_ query: Query, _ done: @escaping @Sendable (Reply) -> Void) {
    let needsThread: Bool = state.withLock { state in
      state.callers[query, default: []].append(done)
      guard state.callers[query]?.count == 1 else { return false }
      if state.callers.count <= Limits.Resolver.threads { return true }
      state.queue.append(query)
      return false
    }
    guard needsThread else { return }
    _ = Thread(name: "resolver") { [self] in
      var next: Query? = query
      while let query = next { next = run(query) }
    }
  }

  /// Returns the next query for this thread.
  private func run(_ query: Query) -> Query? {
    let reply = lookUp(query)
    let (callers, next) = state.withLock {
      ($0.callers.removeValue(forKey: query) ?? [], $0.queue.isEmpty ? nil : $0.queue.removeFirst())
    }
    for done in callers { done(reply) }
    return next
  }
}
