import EtcdBase
import EtcdEvent
import EtcdHTTP

/// A read that its hedge has overtaken. It stays open as a test: its member is late until the reply begins. That covers members which
/// pass every challenge, but are cut off from the leader or behind with their log.
final class Straggler: CallHandler {
  let pool: ConnectionPool
  let sentAt: Instant
  private(set) var call: Call?

  init(_ call: Call, at pool: ConnectionPool, sentAt: Instant) {
    (self.call, self.pool, self.sentAt) = (call, pool, sentAt)
    call.handOver(to: self)
  }

  func cancel() { call.take()?.cancel() }

  func callBegan(_ call: Call) {
    pool.pace.answered(.read, sentAt: sentAt, at: pool.dialer.loop.now)
    cancel()
  }

  func callBody(_ call: Call, _ bytes: UnsafeRawBufferPointer) { call.consumed(bytes.count) }
  func callEnded(_ call: Call) { self.call = nil }
  func callFailed(_ call: Call, _ failure: CallFailure) { self.call = nil }
}
