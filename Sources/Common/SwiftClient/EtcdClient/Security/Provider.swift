/// A closure of the application that returns the current credentials or certificates.
struct Provider<Value: Sendable>: Sendable {
  /// What it provides, for error messages.
  let subject: String
  let failure: EtcdError.Code
  let provide: @Sendable () async throws -> Value

  func value(until deadline: ContinuousClock.Instant) async throws -> Value {
    // The closure may ignore cancellation, so it runs as a job that this task can stop waiting for.
    let job = Job(on: .credentials, provide)
    defer { job.cancel() }
    var reason = "timed out"
    do {
      if let value = try await job.result(until: deadline)?.get() { return value }
    } catch { reason = "\(error)" }
    try Task.checkCancellation()
    throw EtcdError(failure, "the application could not provide the \(subject): \(reason)")
  }
}
