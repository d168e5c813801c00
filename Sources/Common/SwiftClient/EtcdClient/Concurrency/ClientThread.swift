import NIOCore
import NIOPosix
import Synchronization

/// A thread of the library, which runs tasks, timers and connections. All clients of a process share these threads.
///
/// An application can occupy Swift's cooperative thread pool, or SwiftNIO's shared event loops, for longer than a TTL. The library
/// therefore uses neither. It also avoids `Task.sleep`, whose timer fires on the cooperative pool regardless of the task's executor.
final class ClientThread: TaskExecutor {
  private struct Backlog {
    var jobs: Int = 0
    /// When `jobs` last became positive.
    var since: ContinuousClock.Instant = .now
    var earlierTime: Duration = .zero
  }

  /// Runs watches and views.
  static let watches: ClientThread = ClientThread()
  /// Renews sessions, so that a backlog of calls or events cannot delay a renewal.
  static let sessions: ClientThread = ClientThread()
  /// Ends waits and expires sessions. It does no I/O and no logging, which could delay an expiry.
  static let deadlines: ClientThread = ClientThread()
  /// Reads certificate files and calls the application's providers, either of which may block.
  static let credentials: ClientThread = ClientThread()

  private static let callThreads: [ClientThread] =
    (0..<min((System.coreCount + 1) / 2, ClientLimits.callThreads)).map { _ in ClientThread() }
  private static let clientCount: Atomic<Int> = Atomic(0)

  /// Returns the thread for the ordinary calls of a new client.
  static func forCalls() -> ClientThread {
    callThreads[clientCount.add(1, ordering: .relaxed).oldValue % callThreads.count]
  }

  let loop: any EventLoop
  private let group: MultiThreadedEventLoopGroup
  private let backlog: Mutex<Backlog> = Mutex(Backlog())

  private init() {
    group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    loop = group.next()
  }

  /// A clock for judging whether a server is slow. It runs at a tenth of the speed while this thread has work, because the delay is then
  /// probably the client's own, and a failover would only add to it.
  var waitingClock: ContinuousClock.Instant {
    backlog.withLock { backlog in
      let now = ContinuousClock.now
      return now - (backlog.earlierTime + (backlog.jobs > 0 ? now - backlog.since : .zero)) * 9 / 10
    }
  }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    backlog.withLock { backlog in
      if backlog.jobs == 0 { backlog.since = .now }
      backlog.jobs += 1
    }
    loop.execute { [self] in
      job.runSynchronously(on: asUnownedTaskExecutor())
      backlog.withLock { backlog in
        backlog.jobs -= 1
        if backlog.jobs == 0 { backlog.earlierTime += .now - backlog.since }
      }
    }
  }

  /// Moves the current task, and the child tasks of `work`, to this thread until `work` returns.
  func run<Value>(_ work: () async throws -> Value) async rethrows -> Value {
    try await withTaskExecutorPreference(self, operation: work)
  }

  func schedule(at time: ContinuousClock.Instant, _ action: @escaping @Sendable () -> Void) -> Scheduled<Void> {
    loop.scheduleTask(in: TimeAmount(time - .now), action)
  }
}

/// The library's replacement for `Task.sleep`.
func delay(until deadline: ContinuousClock.Instant) async throws {
  await Latch().wait(until: deadline)
  try Task.checkCancellation()
}

func delay(for duration: Duration) async throws { try await delay(until: .after(duration)) }

extension ContinuousClock.Instant {
  /// The end of a wait that begins now. The duration is clamped, because it may come from the application.
  static func after(_ duration: Duration) -> Self { .now + min(max(duration, .zero), ClientLimits.longestWait) }
}
