import EtcdBase
import EtcdForwarding
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdUpstream
import EtcdWire

/// One client's stream of keep-alives. The hub sends its renewals to a member together with those of other clients.
final class DownstreamKeepAlive: PendingAnswer {
  private let call: ProxyCall
  private let hub: KeepAliveHub
  private var stream: KeepAliveTable.StreamID = 0
  /// Renewals without a reply.
  private var openCount: Int = 0
  /// The memory of those renewals, as last reported to the connection.
  private var countedBytes: Int = 0
  private var isComplete: Bool = false

  init(_ call: ProxyCall, _ hub: KeepAliveHub) {
    (self.call, self.hub) = (call, hub)
    stream = hub.join(self)
  }

  func receive(_ message: ByteSpan, for call: ProxyCall) throws(RPCStatus) {
    let lease = try message.decoded(LeaseKeepAliveRequest.self).id
    openCount += 1
    try hub.renew(lease, by: stream)
    applyBackpressure()
  }

  /// Stops reading a client that does not read its replies, or that sends renewals faster than they are answered.
  private func applyBackpressure() {
    let bytes = openCount * Limits.GRPCProxy.renewalBytes
    let counted = bytes > Limits.HTTPProxy.uncountedRequestBytes ? bytes : 0
    if counted != exchange(&countedBytes, with: counted) { call.exchange.noteKept(counted) }
    guard !call.server.isFinished else { return }
    call.server.setRequestsPaused(!call.server.canSend || openCount >= Limits.GRPCProxy.keepAlivesPerStream)
  }

  func renewed(_ reply: LeaseKeepAliveResponse) {
    openCount -= 1
    assert(openCount >= 0, "a reply without a renewal")
    call.send(reply.encoded())
    applyBackpressure()
    finishIfDone()
  }

  func requestsEnded(_ call: ProxyCall) {
    isComplete = true
    finishIfDone()
  }

  private func finishIfDone() { if isComplete, openCount == 0 { call.server.finish() } }

  func drained(_ call: ProxyCall) { applyBackpressure() }
  func ended(_ call: ProxyCall) { hub.leave(stream) }
  func fail(_ status: RPCStatus) { call.server.fail(status) }
}
