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
  private var steps: [() -> Bool] = []
  private var next: Int = 0
  /// When the jobs last had to stop. The loop has not slept since.
  var stoppedAt: Instant?

  var isEmpty: Bool { next == steps.count }

  mutating func append(_ step: @escaping () -> Bool) { steps.append(step) }

  mutating func takeFirst() -> (() -> Bool)? {
    guard !isEmpty else { return nil }
    let step: () -> Bool = exchange(&steps[next], with: { false })
    next += 1
    if next * 2 >= steps.count {
      steps.removeFirst(next)
      next = 0
    }
    return step
  }

  /// The time that makes a quarter of a turn whose other work took `others`.
  static func share(beside others: TimeSpan) -> TimeSpan {
    if let time = Knob.deferredNanoseconds.value { return TimeSpan(nanoseconds: Int64(time)) }
    return min(
      max(TimeSpan(nanoseconds: others.nanoseconds / 3), Limits.Turn.leastDeferredTime),
      Limits.Turn.mostDeferredTime)
  }
}
