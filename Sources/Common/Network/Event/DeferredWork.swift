import EtcdBase
import EtcdPlatform

/// A job that its loop runs in small steps, after the requests, timers and messages of a turn. Releasing it ends it.
///
/// All jobs of a loop take steps in rotation until the turn's time for them is over. A step should take less than a millisecond, and must
/// not rely on running in the turn in which it was woken. A crowd of similar tasks is one job, so that it cannot starve the others.
package final class DeferredWork {
  private let loop: EventLoop
  private let step: () -> Bool
  private var isQueued: Bool = false
  private var isWoken: Bool = false

  /// - Parameter step: returns true if another step can follow at once. After false, the job rests until `wake`.
  package init(_ loop: EventLoop, step: @escaping () -> Bool) {
    self.loop = loop
    self.step = step
  }

  /// Makes the job take at least one more step. The step itself may call this.
  package func wake() {
    isWoken = true
    guard !isQueued else { return }
    isQueued = true
    loop.deferSteps { [weak self] in self?.run() ?? false }
  }

  private func run() -> Bool {
    isWoken = false
    isQueued = step() || isWoken
    return isQueued
  }
}

/// The deferred jobs of one loop, and their share of each turn.
struct DeferredQueue {
  /// A bare closure would be wrapped in another thunk each time it enters or leaves the array, so each step would need more time and stack.
  struct Job {
    let step: () -> Bool
  }

  private var jobs: [Job] = []
  private var next: Int = 0
  /// When the jobs last had to stop. The loop has not slept since.
  var stoppedAt: Instant?

  var isEmpty: Bool { next == jobs.count }

  mutating func append(_ job: Job) { jobs.append(job) }

  mutating func takeFirst() -> Job? {
    guard !isEmpty else { return nil }
    let job: Job = exchange(&jobs[next], with: Job { false })
    next += 1
    if next * 2 >= jobs.count {
      jobs.removeFirst(next)
      next = 0
    }
    return job
  }

  /// The time that makes a quarter of a turn whose other work took `others`.
  static func share(beside others: TimeSpan) -> TimeSpan {
    if let time = Knob.deferredNanoseconds.value { return TimeSpan(nanoseconds: Int64(time)) }
    return min(
      max(TimeSpan(nanoseconds: others.nanoseconds / 3), Limits.Turn.leastDeferredTime),
      Limits.Turn.mostDeferredTime)
  }
}
