/// Runs `body` until it returns or `check` throws. That error cancels `body`, and is thrown once `body` has stopped.
///
/// `check` runs on a thread of the library, so it works even if `body` occupies all of the application's threads.
func supervise<Value: Sendable>(
  _ body: @escaping @Sendable () async throws -> Value, by check: @escaping @Sendable () async throws -> Void
) async throws -> Value {
  let scope = CancellationScope()
  return try await withThrowingTaskGroup(of: Void.self) { group in
    defer { group.cancelAll() }
    group.addTask(executorPreference: ClientThread.watches) {
      // When the caller is cancelled, the outcome of `body` counts.
      do { try await check() } catch { if !Task.isCancelled { scope.cancel(because: error) } }
    }
    return try await scope.run(body)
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
