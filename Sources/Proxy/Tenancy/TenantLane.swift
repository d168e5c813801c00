import EtcdBase
import EtcdEvent
import EtcdWire

/// The queue for one kind of request of one tenant. Separate lanes keep a tenant's gets from waiting behind its own lists and writes.
final class TenantLane {
  /// Deletions count as points or scans, so that a tenant above its write rate can still free space.
  enum Kind { case points, scans, writes }

  var rate: RateLimit = RateLimit(perSecond: 0)
  var runningBytes: Int = 0
  private(set) var expectedReplyBytes: Int = 0
  private(set) var queuedCount: Int = 0
  private let scheduler: Scheduler
  /// It may contain calls that have ended meanwhile.
  private var queue: ArraySlice<TenantCall> = []
  private var queuedBytes: Int = 0
  private lazy var rateTimer: Timer = Timer(scheduler.loop) { [weak self] in self?.wake() }

  init(_ scheduler: Scheduler) { self.scheduler = scheduler }

  func runningBytes(with call: TenantCall) -> Int { runningBytes + call.demand.costBytes + expectedReplyBytes }

  /// The estimate follows a larger reply at once, and a smaller one gradually.
  func noteReply(bytes: Int) { expectedReplyBytes = max(bytes, expectedReplyBytes - expectedReplyBytes / 4) }

  func mayStartAtOnce(_ call: TenantCall) -> Bool {
    queuedCount == 0 && rate.paidUntil <= scheduler.loop.clock && scheduler.hasRoom(for: call, in: self)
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

  func wake() { if queuedCount > 0 { scheduler.enlist(self) } }

  /// The first queued call, if the rate allows it. Otherwise the lane returns to the scheduler when it does.
  func nextCall() -> TenantCall? {
    queue = queue.drop { !$0.isQueued }
    let delay = rate.paidUntil - scheduler.loop.clock
    guard !queue.isEmpty, delay > .zero else { return queue.first }
    rateTimer.once(after: delay)
    return nil
  }

  func startNextCall() { queue.popFirst()?.leaveQueue() }
}
