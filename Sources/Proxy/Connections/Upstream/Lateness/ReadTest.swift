import EtcdBase
import EtcdEvent
import EtcdWire

/// Repeats a linearizable read at one endpoint until it is answered.
///
/// This exposes a member that passes every probe and challenge, but is cut off from the leader or behind with its log. Go etcd does not
/// report that itself. A refusal counts as an answer, because it needs no further waiting.
final class ReadTest {
  let pool: ConnectionPool
  let since: Instant
  /// Another member has answered a read that this one has not.
  var isOvertaken: Bool = false
  /// Decides when the test is overdue. A renewal cannot wait as long as a read.
  var awaited: ExpectedReply = .read
  private let onAnswer: () -> Void
  private var fetch: MemberFetch?
  private var pause: Timer?
  private var backoff: Backoff = Backoff(
    from: Limits.Upstream.firstRetryInterval, upTo: Limits.Upstream.idleProbeInterval)

  init(at pool: ConnectionPool, onAnswer: @escaping () -> Void) {
    self.pool = pool
    self.onAnswer = onAnswer
    since = pool.dialer.loop.now
    pool.pace.lastReadTest = since
    send()
  }

  func cancel() {
    pause = nil
    fetch.take()?.cancel()
  }

  private func send() {
    let loop: EventLoop = pool.dialer.loop
    let message: Bytes = RangeRequest(probing: "a".bytes).encoded()
    fetch = MemberFetch("/etcdserverpb.KV/Range", message: message, to: .pool(pool, .calls))
    fetch?.start(timeout: Limits.Lateness.unservedTime) { [self, sentAt = loop.now] reply in
      fetch = nil
      let isOutage: Bool =
        reply.callStatus.map { $0.isOutage && EndpointRole(refusal: $0.message) == nil } ?? false
      if isOutage || reply.failure?.state.responds == false {
        pause = Timer(loop, after: backoff.next()) { [unowned self] in send() }
      } else {
        pool.pace.answered(.read, sentAt: sentAt, at: loop.now)
        onAnswer()
      }
    }
  }
}
