import EtcdClient
import Foundation
import Subprocess
import Synchronization
import Testing

@discardableResult
func expectError<Value>(
  _ code: EtcdError.Code, containing text: String = "", sourceLocation: SourceLocation = #_sourceLocation,
  _ body: () async throws -> Value
) async -> EtcdError? {
  let error = await #expect(throws: EtcdError.self, sourceLocation: sourceLocation) { _ = try await body() }
  guard let error else { return nil }
  #expect(
    error.code == code && (text.isEmpty || error.message.contains(text)), "\(error)",
    sourceLocation: sourceLocation)
  return error
}

struct NeverHappened: Error {}

func eventually(sourceLocation: SourceLocation = #_sourceLocation, _ holds: () async throws -> Bool)
  async throws
{
  let deadline = ContinuousClock.now + .seconds(60)
  while .now < deadline {
    if try await holds() { return }
    try await Task.sleep(for: .milliseconds(20))
  }
  Issue.record("the condition did not hold within 60 s", sourceLocation: sourceLocation)
  throw NeverHappened()
}

func waitForCancellation() async throws { try await Task.sleep(for: .seconds(3_600)) }

extension AsyncSequence {
  func take(_ count: Int) async throws -> [Element] { try await prefix(count).all }
  var all: [Element] { get async throws { try await reduce(into: []) { $0.append($1) } } }
}

final class Locked<Value: Sendable>: Sendable {
  private let mutex: Mutex<Value>

  init(_ value: Value) { mutex = Mutex(value) }

  var value: Value { mutex.withLock { $0 } }

  @discardableResult
  func update<Result: Sendable>(_ change: (inout Value) -> Result) -> Result { mutex.withLock { change(&$0) } }
}

/// Runs a command, and passes on each line of its output. Cancellation interrupts it.
@discardableResult
func shell(_ command: String, onLine: @Sendable (String) -> Void = { _ in }) async throws -> Bool {
  var options = PlatformOptions()
  options.teardownSequence = [.send(signal: .interrupt, allowedDurationToNextStep: .seconds(10))]
  let result = try await run(
    .name("sh"), arguments: ["-c", "exec " + command], platformOptions: options, input: .none,
    output: .sequence, error: .combinedWithOutput
  ) { execution in
    for try await line in execution.standardOutput.strings() { onLine(line.trimmingCharacters(in: .newlines)) }
  }
  return result.terminationStatus.isSuccess
}
