import EtcdBase

/// Decides when a transfer between two members may start again after a failure. Raft itself would ask with every heartbeat.
///
/// The first retry is immediate. Later ones back off in proportion to the time that the failed transfer took, so a refusal is checked again
/// every few seconds, while a store that is dropped after its last byte soon takes a tenth of the link at most.
package struct RetrySchedule {
  private var failures: Int = 0
  private var last: (failure: TransferFailure, retryAt: Instant)?
  /// Transfers that have stalled since the last one that succeeded.
  package private(set) var stalls: Int = 0

  package init() {}

  /// - Parameter failure: nil after a success.
  package mutating func ended(_ failure: TransferFailure?, took: TimeSpan, now: Instant) {
    guard let failure else { return self = RetrySchedule() }
    let bounds = Limits.Transfer.retryDelay
    let backoff = Backoff(
      from: max(bounds.lowerBound, TimeSpan(nanoseconds: took.nanoseconds / 4)),
      upTo: min(max(bounds.upperBound, took * 10), Limits.Transfer.longestRetryDelay))
    let delay = failures == 0 ? .zero : backoff.delay(after: failures - 1)
    last = (failure, now + (failure.kind == .noSpace ? max(delay, bounds.upperBound) : delay))
    failures += 1
    if failure.kind == .stalled { stalls += 1 }
  }

  /// The other member has connected again, so the cause of the failures may be gone. That is no sign of more disk space, so a
  /// shortage keeps its shortest delay.
  package mutating func reconnected(now: Instant) {
    failures = 0
    guard let (failure, retryAt) = last.take(), failure.kind == .noSpace else { return }
    last = (failure, min(retryAt, now + Limits.Transfer.retryDelay.upperBound))
  }

  package func remainingDelay(now: Instant) -> TimeSpan { last.map { max(.zero, $0.retryAt - now) } ?? .zero }

  /// Why the receiver has no space. A refusal counts only while the sender keeps trying.
  package func shortage(now: Instant) -> String? {
    guard let last, last.failure.kind == .noSpace, now < last.retryAt + Limits.Transfer.retryDelay.upperBound
    else { return nil }
    return last.failure.description
  }
}
