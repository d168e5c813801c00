import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdWire

/// One client's stream of keep-alives. The hub sends its renewals to a member together with those of other clients.
final class DownstreamKeepAlive: PendingRequest {
  private let hub: KeepAliveHub
  private let leases: NamespaceLeases?
  private var requests: GRPCDeframer
  private var stream: KeepAliveTable.StreamID = 0
  /// Renewals without a reply.
  private var openCount = 0
  /// The memory of those renewals, as last reported to the connection.
  private var countedBytes: Int = 0
  private var owedToClient = OwedWindow()
  private var isComplete = false
  private var isOver = false

  init(_ exchange: Exchange, _ proxy: GRPCProxy, _ hub: KeepAliveHub) {
    self.hub = hub
    leases = proxy.namespace.leases
    requests = GRPCDeframer(limit: proxy.limits.send, request: exchange)
    super.init(exchange)
    stream = hub.join(self)
  }

  override var awaitsBody: Bool { requests.isMidMessage }

  override func received(_ bytes: UnsafeRawBufferPointer) {
    guard !isOver else { return exchange.consumed(bytes.count) }
    owedToClient.add(bytes.count)
    let refusal: RPCStatus? = requests.read(bytes) { message throws(RPCStatus) in
      guard !isOver else { return }
      let lease = try message.decoded(LeaseKeepAliveRequest.self).id
      openCount += 1
      guard leases?.owns(lease) ?? true else {
        return renewed(LeaseKeepAliveResponse(header: hub.header, id: lease, ttl: 0))
      }
      try hub.renew(lease, by: stream)
    }
    if let refusal { fail(refusal) }
    exchange.noteGathered(requests.partialCount)
    openClientWindow()
  }

  /// Stops reading a client that does not read its replies, or that sends renewals faster than they are answered.
  private func openClientWindow() {
    let bytes: Int = openCount * Limits.GRPCProxy.renewalBytes
    let counted: Int = bytes > Limits.HTTPProxy.uncountedRequestBytes ? bytes : 0
    if counted != Swift.exchange(&countedBytes, with: counted) { exchange.noteKept(counted) }
    guard isOver || exchange.canSend && openCount < Limits.GRPCProxy.keepAlivesPerStream else { return }
    exchange.consumed(owedToClient.settle())
  }

  func renewed(_ reply: LeaseKeepAliveResponse) {
    guard !isOver else { return }
    openCount -= 1
    exchange.sendMessage(reply.encoded())
    openClientWindow()
    finishIfDone()
  }

  override func requestEnded() {
    isComplete = true
    finishIfDone()
  }

  private func finishIfDone() {
    guard isComplete, openCount == 0, !isOver else { return }
    if requests.isMidMessage { return fail(RPCStatus(.internalError, "unexpected EOF")) }
    cancel()
    exchange.finishGRPC()
  }

  override func cancel() {
    guard !isOver else { return }
    isOver = true
    hub.leave(stream)
  }

  override func clientDrained() { openClientWindow() }

  func fail(_ status: RPCStatus) {
    guard !isOver else { return }
    cancel()
    exchange.fail(status)
    openClientWindow()
  }
}
