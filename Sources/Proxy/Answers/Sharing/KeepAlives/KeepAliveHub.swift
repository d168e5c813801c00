import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdUpstream
import EtcdWire

/// The stream to a member that keeps leases alive for many clients. When it breaks, open renewals are sent again at another member: a
/// lease may be renewed twice.
final class KeepAliveHub: SharedStream {
  private var table = KeepAliveTable()
  private var clients: [KeepAliveTable.StreamID: DownstreamKeepAlive] = [:]
  private var lastStream = 0
  /// Breaks since the last reply.
  private var breaks = 0
  private var unanswered: Int = 0
  /// The header of replies that no member made.
  private(set) var header = ResponseHeader()
  /// Renewals that the proxy answered without a member.
  private(set) var sharedCount: UInt64 = 0

  init(_ link: ClusterLink, requiresLeader: Bool) {
    super.init(link, "/etcdserverpb.Lease/LeaseKeepAlive", requiresLeader: requiresLeader)
  }

  // MARK: Clients

  func join(_ client: DownstreamKeepAlive) -> KeepAliveTable.StreamID {
    lastStream += 1
    clients[lastStream] = client
    return lastStream
  }

  func leave(_ stream: KeepAliveTable.StreamID) {
    guard clients.removeValue(forKey: stream) != nil else { return }
    table.left(stream)
    guard clients.isEmpty else { return }
    closeStream()
    _ = table.failed()
  }

  func renew(_ lease: Int64, by stream: KeepAliveTable.StreamID) throws(RPCStatus) {
    // Renewals outlive their clients' streams while the member does not answer.
    guard table.leases.count < Limits.GRPCProxy.trackedLeases || table.leases[lease] != nil else {
      throw .tooManyRequests
    }
    // The time of the turn can be earlier than the client's request, which would make the remaining time too long.
    switch table.request(lease, by: stream, at: link.loop.clock) {
    case .reply(let renewal):
      sharedCount += 1
      clients[stream]?.renewed(LeaseKeepAliveResponse(header: header, id: renewal.lease, ttl: renewal.ttl))
    case .wait: break
    case .send where route?.isTooFar == true: reopenStream()
    case .send: isOpen ? sendRenewal(of: lease) : openStream()
    }
  }

  /// Leases were granted or revoked: what is known of them may be wrong.
  func invalidate() { table.invalidate() }

  func endAll(_ status: RPCStatus) {
    for client in clients.values.map({ $0 }) { client.fail(status) }
  }

  // MARK: The stream

  override var isMarkedAnonymous: Bool { true }
  override var isNeeded: Bool { !clients.isEmpty }

  override func opened() {
    unanswered = 0
    for lease in table.pendingLeases.sorted() { sendRenewal(of: lease) }
  }

  override var mitigation: Mitigation? { .move(.overdue) }

  /// Open renewals are sent again.
  override func move() { table.pendingLeases.isEmpty ? closeStream() : reopenStream() }

  private func sendRenewal(of lease: Int64) {
    send(LeaseKeepAliveRequest(id: lease))
    unanswered += 1
    route?.expect(.renewal)
  }

  override func received(_ message: ByteSpan) {
    guard let reply = try? LeaseKeepAliveResponse(decoding: message) else { return }
    (breaks, unanswered) = (0, unanswered - 1)
    route?.replyArrived()
    route?.forgetFailures()
    if unanswered > 0 { route?.expect(.renewal) }
    if let header = reply.header { self.header = header }
    let answers = table.renewed(KeepAliveTable.Renewal(lease: reply.id, ttl: reply.ttl), at: link.loop.clock)
    if table.leases[reply.id]?.isPending == true { sendRenewal(of: reply.id) }
    sharedCount += UInt64(answers.dropFirst().count)
    for answer in answers {
      clients[answer.stream]?.renewed(
        LeaseKeepAliveResponse(header: reply.header, id: reply.id, ttl: answer.ttl))
    }
  }

  override func lost(_ loss: Loss) {
    switch loss {
    case .unreachable(let status): fail(status)
    case .disconnected(let status): retry(status)
    // Another member may still reach the leader.
    case .ended(let status) where status.message == RPCStatus.noLeader.message: retry(status)
    case .ended(let status): status.code == .ok ? retry(RPCStatus(.connectionLost)) : fail(status)
    }
  }

  private func retry(_ status: RPCStatus) {
    breaks += 1
    guard !table.pendingLeases.isEmpty else { return }
    if breaks <= Limits.GRPCProxy.readAttempts { openStreamLater() } else { fail(status) }
  }

  /// Only clients with an open renewal learn of the failure.
  private func fail(_ status: RPCStatus) {
    breaks = 0
    for stream in table.failed().sorted() { clients[stream]?.fail(status) }
  }
}
