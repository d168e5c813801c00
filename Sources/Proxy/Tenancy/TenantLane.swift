import EtcdBase
import EtcdEvent
import EtcdWire

/// The queue for one kind of request of one tenant. Separate lanes keep a tenant's gets from waiting behind its own lists and writes.
final class TenantLane {
  /// Deletions count as points or scans, so that a tenant above its write rate can still free space.
  enum Kind { case points, scans, writes }

  var budget: LaneBudget = LaneBudget()
  private(set) var queuedCount: Int = 0
  private let loop: EventLoop
  /// It may contain calls that have ended meanwhile.
  private var queue: ArraySlice<TenantCall> = []
  private var queuedBytes: Int = 0
  private lazy var timer: Timer = Timer(loop) { [weak self] in self?.startQueued() }

  init(_ loop: EventLoop) { self.loop = loop }

  func mayStartAtOnce(_ call: TenantCall) -> Bool { queuedCount == 0 && verdict(on: call) == .start }

  private func verdict(on call: TenantCall) -> LaneBudget.Verdict {
    let now = loop.clock
    return budget.verdict(
      costBytes: call.demand.costBytes, shareBytes: call.tenant.shareBytes(at: now), at: now)
  }

  /// Returns false if the queue is full.
  func enqueue(_ call: TenantCall) -> Bool {
    guard
      queuedCount == 0
        || queuedCount < Limits.Tenants.queuedRequests
          && queuedBytes + call.requestBytes <= Limits.Tenants.queuedBytes
    else { return false }
    if queue.endIndex >= 2 * Limits.Tenants.queuedRequests { queue = ArraySlice(queue.filter(\.isQueued)) }
    queue.append(call)
    (queuedCount, queuedBytes) = (queuedCount + 1, queuedBytes + call.requestBytes)
    if queuedCount == 1 { wake() }
    return true
  }

  /// A queued call has started or ended.
  func dequeued(_ call: TenantCall) {
    (queuedCount, queuedBytes) = (queuedCount - 1, queuedBytes - call.requestBytes)
    assert(queuedCount == 0 ? queuedBytes == 0 : queuedCount > 0 && queuedBytes >= 0)
    if queuedCount == 0 { queue = [] }
  }

  /// Looks at the queue again in the next turn of the loop.
  func wake() { if queuedCount > 0 { timer.once(after: .zero) } }

  private func startQueued() {
    while let call = queue.first {
      switch call.isQueued ? verdict(on: call) : .start {
      case .waitForRunning: return
      case .wait(let time): return timer.once(after: max(.zero, time - loop.clock))
      case .start:
        queue.removeFirst()
        call.leaveQueue()
      }
    }
  }
}
