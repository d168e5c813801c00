import Dispatch
import Testing

/// Runs the tests of a suite one after another, on a thread of their own.
///
/// All other tests share one thread per core, so a suite that waits for real timeouts there would leave a core idle.
struct OwnThread: SuiteTrait, TestScoping {
  private final class QueueExecutor: TaskExecutor {
    private let queue = DispatchQueue(label: "own-thread")

    func enqueue(_ job: consuming ExecutorJob) {
      let job = UnownedJob(job)
      queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
  }

  func provideScope(
    for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
  )
    async throws
  {
    try await withTaskExecutorPreference(QueueExecutor()) { try await function() }
  }
}

extension SuiteTrait where Self == OwnThread {
  static var ownThread: Self { OwnThread() }
}
