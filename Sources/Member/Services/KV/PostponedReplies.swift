import EtcdEvent

/// Responses that are built in one step, and may take a millisecond or so.
///
/// One read index releases a whole crowd of reads at once. Those for which the turn has no time left wait here, as one deferred job. They
/// then read a later state, which is as linearizable as the one that they waited for.
package final class PostponedReplies {
  private let loop: EventLoop
  /// Oldest first. Bounded by the open calls of all clients.
  private var waiting: ArraySlice<(call: ServerCall, reply: () -> Void)> = []
  private lazy var work: DeferredWork = DeferredWork(loop) { [unowned self] in step() }

  package init(_ loop: EventLoop) { self.loop = loop }

  /// Calls `reply` now or in a later step, unless the call has ended by then.
  package func run(for call: ServerCall, _ reply: @escaping () -> Void) {
    guard !call.isFinished else { return }
    guard loop.isTurnSpent else { return reply() }
    waiting.append((call, reply))
    work.wake()
  }

  private func step() -> Bool {
    guard let (call, reply) = waiting.popFirst() else { return false }
    // A slice keeps its removed elements alive.
    if waiting.startIndex >= waiting.count { waiting = ArraySlice(Array(waiting)) }
    if !call.isFinished { reply() }
    return !waiting.isEmpty
  }
}
