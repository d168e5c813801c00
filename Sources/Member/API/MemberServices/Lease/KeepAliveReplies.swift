import EtcdBase
import EtcdMVCC
import EtcdMonitoring
import EtcdServices
import EtcdWire

/// The replies that one keep-alive stream waits for. They leave in the order of the requests, as etcd's do, unless one is
/// set aside.
final class KeepAliveReplies {
  /// Strong reference: the call drops its state when it finishes.
  private let call: ServerCall
  let client: LeaseClients.Client
  /// An index is the ticket of its renewal.
  private var replies: ArraySlice<(reply: LeaseKeepAliveResponse, isReady: Bool)> = []
  /// By ticket: replies that no longer hold up the others.
  private var overtaken: [Int: LeaseKeepAliveResponse] = [:]
  /// The client has sent its last keep-alive: the stream ends with the last reply.
  private var isClosing: Bool = false

  init(_ call: ServerCall, _ client: LeaseClients.Client) {
    self.call = call
    self.client = client
  }

  var isEmpty: Bool { replies.isEmpty && overtaken.isEmpty }
  var isWaiting: Bool { !call.isFinished }

  /// Keeps a reply that lacks its time to live, and returns its ticket.
  func add(_ reply: LeaseKeepAliveResponse) -> Int {
    replies.append((reply, false))
    call.hold(Limits.Lease.waitingRenewalBytes)
    return replies.endIndex - 1
  }

  /// `ttl` is in seconds, and 0 for an unknown lease.
  func renewed(ticket: Int, ttl: Int64) {
    guard isWaiting else { return }
    if var reply = overtaken.removeValue(forKey: ticket) {
      reply.ttl = ttl
      send(reply)
    } else {
      replies[ticket].reply.ttl = ttl
      replies[ticket].isReady = true
    }
    sendReady()
  }

  /// Lets later replies pass this one, if it is the oldest. The stream may carry the leases of many clients, which must not expire behind it.
  func setAside(ticket: Int) {
    guard isWaiting, ticket == replies.startIndex, let first = replies.popFirst() else { return }
    overtaken[ticket] = first.reply
    sendReady()
  }

  private func sendReady() {
    while let first = replies.first, first.isReady {
      replies.removeFirst()
      send(first.reply)
    }
    if isClosing, isEmpty { call.finish() }
  }

  private func send(_ reply: LeaseKeepAliveResponse) {
    call.hold(-Limits.Lease.waitingRenewalBytes)
    call.send(reply)
  }

  func failed(_ status: RPCStatus) { call.fail(status) }

  func close() {
    isClosing = true
    if isEmpty { call.finish() }
  }
}
