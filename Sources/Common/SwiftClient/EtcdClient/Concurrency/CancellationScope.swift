import Synchronization

/// Lets another thread cancel a piece of work at once, and give the reason.
///
/// A task group cannot do this: only its parent task can cancel it, and that task may be waiting for a thread that the work occupies.
final class CancellationScope: Sendable {
  /// `task` is set only while that task exists, and a task may be cancelled from any thread.
  private struct Running: @unchecked Sendable {
    let task: UnsafeCurrentTask?
  }

  private let state: Mutex<(running: Running?, reason: (any Error)?)> = Mutex((nil, nil))

  /// Runs `body` in a child task. If the scope is cancelled first, this throws the reason once `body` has stopped.
  func run<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
    async let value = runInCurrentTask(body)
    return try await value
  }

  /// The first reason counts.
  func cancel(because reason: any Error) {
    state.withLock { state in
      state.reason = state.reason ?? reason
      state.running?.task?.cancel()
    }
  }

  private func runInCurrentTask<Value>(_ body: () async throws -> Value) async throws -> Value {
    try await withUnsafeCurrentTask { task in
      try register(Running(task: task))
      let result = await Result(awaiting: body)
      try register(nil)
      return try result.get()
    }
  }

  private func register(_ running: Running?) throws {
    try state.withLock { state in
      state.running = nil
      if let reason = state.reason { throw reason }
      state.running = running
    }
  }
}
