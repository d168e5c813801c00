import EtcdBase
import EtcdEvent

/// The tasks of many clients, which take their steps in rotation as one deferred job.
final class StepQueue {
  /// A bare closure would get another thunk each time that it is queued again, so each step would need more time and stack.
  private struct QueuedTask {
    let step: () -> Bool
  }

  private let loop: EventLoop
  private var tasks: ArraySlice<QueuedTask> = []
  private lazy var work: DeferredWork = DeferredWork(loop) { [weak self] in self?.step() ?? false }

  init(_ loop: EventLoop) { self.loop = loop }

  /// Runs `step` as deferred work until it returns false.
  func append(_ step: @escaping () -> Bool) {
    tasks.append(QueuedTask(step: step))
    work.wake()
  }

  /// Calls `body` with a few items at a time, in order: at once while the turn has time, and then as deferred work.
  func forEach<Item>(of items: [Item], _ body: @escaping (ArraySlice<Item>) -> Void) {
    var rest: ArraySlice<Item> = items[...]
    let step: () -> Bool = {
      let some: ArraySlice<Item> = rest.prefix(Limits.GRPCProxy.watchersPerStep)
      rest = rest.dropFirst(some.count)
      body(some)
      return !rest.isEmpty
    }
    while !rest.isEmpty, !loop.isTurnSpent { _ = step() }
    if !rest.isEmpty { append(step) }
  }

  private func step() -> Bool {
    guard !tasks.isEmpty else { return false }
    let task: QueuedTask = exchange(&tasks[tasks.startIndex], with: QueuedTask { false })
    tasks = tasks.count == 1 ? [] : exchange(&tasks, with: []).dropFirst()
    if task.step() { tasks.append(task) }
    return !tasks.isEmpty
  }
}
