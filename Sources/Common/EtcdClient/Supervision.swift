/// Runs `body` until it returns or one of the guards throws. A guard's error cancels `body`, and is thrown once `body` has stopped.
func supervise<Value: Sendable>(
  _ body: @escaping @Sendable () async throws -> Value, by guards: (@Sendable () async throws -> Void)...
) async throws -> Value {
  try await withThrowingTaskGroup(of: Value?.self) { group in
    defer { group.cancelAll() }
    group.addTask { .some(try await body()) }
    for check in guards {
      group.addTask {
        // When the caller is cancelled, the outcome of `body` counts.
        do { try await check() } catch  where Task.isCancelled {}
        return nil
      }
    }
    for try await case .some(let value) in group { return value }
    throw CancellationError()
  }
}

/// Runs cleanup work even if the current task is cancelled. The work must bound its own time.
package func uncancelled<Value: Sendable>(_ work: @escaping @Sendable () async -> Value) async -> Value {
  await Task { await work() }.value
}

extension Result where Failure == any Error {
  package init(isolation: isolated (any Actor)? = #isolation, awaiting work: () async throws -> Success) async {
    do { self = .success(try await work()) } catch { self = .failure(error) }
  }
}
