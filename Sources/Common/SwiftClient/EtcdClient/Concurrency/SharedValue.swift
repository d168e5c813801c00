import Synchronization

/// A value that many tasks need and only one should fetch, such as a token.
///
/// The task that fetches does so under its own deadline and cancellation. If it fails, the next waiting task takes over. All of these tasks
/// must run on the library's threads, or one that waits for the application's thread pool would hold up the others.
final class SharedValue<Value: Sendable & Equatable>: Sendable {
  private enum State {
    case missing
    case fetching(end: Latch)
    case present(Value)
  }

  private enum Step {
    case use(Value)
    case fetch(end: Latch)
    case wait(end: Latch)
  }

  private let state: Mutex<State> = Mutex(.missing)

  var current: Value? { state.withLock { if case .present(let value) = $0 { value } else { nil } } }

  /// Nil if the deadline passes while another task fetches.
  func value(until deadline: ContinuousClock.Instant, fetch: () async throws -> Value) async throws -> Value? {
    while true {
      switch nextStep() {
      case .use(let value): return value
      case .wait(let end):
        await end.wait(until: deadline)
        try Task.checkCancellation()
        if .now >= deadline { return nil }
      case .fetch(let end):
        let result = await Result(awaiting: fetch)
        state.withLock { $0 = (try? result.get()).map(State.present) ?? .missing }
        end.open()
        return try result.get()
      }
    }
  }

  /// With nil, the value is fetched again at its next use. Has no effect if another task has replaced the value already.
  func replace(_ old: Value, with new: Value?) {
    state.withLock { if case .present(old) = $0 { $0 = new.map(State.present) ?? .missing } }
  }

  private func nextStep() -> Step {
    state.withLock { state in
      switch state {
      case .present(let value): return .use(value)
      case .fetching(let end): return .wait(end: end)
      case .missing:
        let end = Latch()
        state = .fetching(end: end)
        return .fetch(end: end)
      }
    }
  }
}
