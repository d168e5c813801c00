import CEtcdShim
import EtcdBase
import EtcdPlatform
import Glibc

/// Writes log lines on a thread of its own, so that a blocked log output cannot stop an event loop.
///
/// A write to a log blocks when the disk stalls or nobody reads the pipe. On a leader's event loop, that would stop the heartbeats and
/// cause an election. A caller normally waits until its line is written, so a crash loses no line. When these waits have used up
/// their budget, the output counts as stalled, and lines are queued without waiting until the queue is empty again.
///
/// The budget covers all lines together. With a limit for each line only, a slow output would delay a leader's heartbeats, and the
/// warnings about those would delay the next ones.
package final class LogRelay: @unchecked Sendable {
  package static let shared: LogRelay = LogRelay()
  /// The budget is refilled by the elapsed time divided by this number, so callers spend at most a quarter of their time waiting.
  private static let refillDivisor: Int64 = 4

  private let writes: Mailbox<@Sendable () -> Void> = Mailbox()
  // `@unchecked` is safe: the variables are only used while `mutex` is held.
  private let mutex: UnsafeMutablePointer<pthread_mutex_t> = .allocate(capacity: 1)
  private let drained: UnsafeMutablePointer<pthread_cond_t> = .allocate(capacity: 1)
  private var isStarted: Bool = false
  private var isStalled: Bool = false
  private var queuedBytes: Int = 0
  private var droppedCount: Int = 0
  /// How long callers may still wait, as of `refilledAt`. Both are in nanoseconds.
  private var budget: Int64 = Limits.Input.logStallTime.nanoseconds
  private var refilledAt: Int64 = cshim_monotonic_now()

  init() {
    var attributes = pthread_condattr_t()
    pthread_condattr_init(&attributes)
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
    pthread_cond_init(drained, &attributes)
    pthread_mutex_init(mutex, nil)
  }

  deinit {
    writes.close()
    pthread_cond_destroy(drained)
    pthread_mutex_destroy(mutex)
    drained.deallocate()
    mutex.deallocate()
  }

  /// Until this call, callers write their own lines. The thread only writes lines, so startup may still change the environment.
  package func start() {
    if locked({ exchange(&isStarted, with: true) }) { return }
    _ = Thread(name: "etcd-log") { [writes] in
      while let taken = writes.waitForAll() { for write in taken { write() } }
    }
  }

  /// Gives queued lines a last chance before the process exits or restarts.
  package func flush() { _ = locked { waitUntilDrained(Limits.Input.logFlushTime) } }

  /// - Parameter write: writes one line of `byteCount` bytes. It gets the number of lines that were dropped just before this one.
  func submit(byteCount: Int, _ write: @escaping @Sendable (_ droppedCount: Int) -> Void) {
    guard locked({ isStarted }) else { return write(0) }
    locked {
      guard queuedBytes < Limits.Input.queuedLogBytes else { return droppedCount += 1 }
      queuedBytes += byteCount
      writes.post { [self, dropped = exchange(&droppedCount, with: 0)] in
        write(dropped)
        wrote(byteCount)
      }
      if !isStalled { isStalled = !waitWithinBudget() }
    }
  }

  private func wrote(_ byteCount: Int) {
    locked {
      queuedBytes -= byteCount
      guard queuedBytes == 0 else { return }
      isStalled = false
      pthread_cond_broadcast(drained)
    }
  }

  private func waitWithinBudget() -> Bool {
    let began = cshim_monotonic_now()
    let refill = (began - exchange(&refilledAt, with: began)) / Self.refillDivisor
    budget = min(budget + refill, Limits.Input.logStallTime.nanoseconds)
    guard budget > 0 else { return false }
    // On a busy machine, a thread wakes up long after its timeout. That time counts too, as a debt.
    defer { budget = max(-Limits.Input.logStallTime.nanoseconds, budget - (cshim_monotonic_now() - began)) }
    return waitUntilDrained(TimeSpan(nanoseconds: budget))
  }

  private func waitUntilDrained(_ timeout: TimeSpan) -> Bool {
    let end = Int(cshim_monotonic_now() + timeout.nanoseconds)
    var deadline = timespec(tv_sec: end / 1_000_000_000, tv_nsec: end % 1_000_000_000)
    while queuedBytes > 0, pthread_cond_timedwait(drained, mutex, &deadline) == 0 {}
    return queuedBytes == 0
  }

  private func locked<Value>(_ body: () -> Value) -> Value {
    pthread_mutex_lock(mutex)
    defer { pthread_mutex_unlock(mutex) }
    return body()
  }
}
