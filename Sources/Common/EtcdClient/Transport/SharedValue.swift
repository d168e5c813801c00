import Synchronization

/// A value that many tasks need and only one should fetch, such as a token.
///
/// The task that fetches does so under its own deadline and cancellation. If it fails, the next waiting task takes over.
final class SharedValue<Value: Sendable & Equatable>: Sendable {
  private enum State {
    case missing
    case fetching(waiters: [AsyncStream<Never>.Continuation])
    case present(Value)
  }

  private enum Step {
    case use(Value)
    case fetch
    case wait(AsyncStream<Never>)
  }

  private let state: Mutex<State> = Mutex(.missing)

  /// Nil if the deadline passes while another task fetches.
  func value(until deadline: ContinuousClock.Instant, fetch: () async throws -> Value) async throws -> Value? {
    while true {
      switch nextStep() {
      case .use(let value): return value
      case .wait(let end):
        await end.wait(until: deadline)
        try Task.checkCancellation()
        if .now >= deadline { return nil }
      case .fetch:
        let result = await Result(awaiting: fetch)
        finish(with: try? result.get())
        return try result.get()
      }
    }
  }

  /// Has no effect if another task has replaced the value already.
  func invalidate(_ value: Value) {
    state.withLock { if case .present(value) = $0 { $0 = .missing } }
  }

  private func nextStep() -> Step {
    state.withLock { state in
      switch state {
      case .present(let value): return .use(value)
      case .missing:
        state = .fetching(waiters: [])
        return .fetch
      case .fetching(let waiters):
        let (end, waiter) = AsyncStream<Never>.makeStream()
        state = .fetching(waiters: waiters + [waiter])
        return .wait(end)
      }
    }
  }

  private func finish(with value: Value?) {
    let former = state.withLock { state in
      defer { state = value.map(State.present) ?? .missing }
      return state
    }
    guard case .fetching(let waiters) = former else { return }
    for waiter in waiters { waiter.finish() }
  }
}

extension AsyncStream<Never> {
  /// Returns when the stream finishes, the deadline passes or the task is cancelled.
  func wait(until deadline: ContinuousClock.Instant) async {
    await withTaskGroup { group in
      group.addTask { for await _ in self {} }
      group.addTask { try? await Task.sleep(until: deadline) }
      await group.next()
      group.cancelAll()
    }
  }
}
