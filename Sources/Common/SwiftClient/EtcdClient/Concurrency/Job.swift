/// A background task that callers can stop waiting for, without cancelling it.
struct Job<Value: Sendable>: Sendable {
  private let task: Task<Value, any Error>
  private let end: Latch = Latch()

  init(on thread: ClientThread, _ work: @escaping @Sendable () async throws -> Value) {
    task = Task(executorPreference: thread) { [end] in
      defer { end.open() }
      return try await work()
    }
  }

  var hasEnded: Bool { end.isOpen }

  /// Nil if the deadline passes or the current task is cancelled first.
  @discardableResult
  func result(until deadline: ContinuousClock.Instant? = nil) async -> Result<Value, any Error>? {
    await end.wait(until: deadline) ? await task.result : nil
  }

  func cancel() { task.cancel() }
}
