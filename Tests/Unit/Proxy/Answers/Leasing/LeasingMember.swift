import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPolicy
import EtcdStateMachine
import EtcdTransport
import EtcdWire

@testable import EtcdForwarding
@testable import EtcdLeasing

/// A member with what leasing needs: transactions, leases and watches, on a `LeasingStore`.
final class LeasingMember: ExchangeHandler {
  let store = LeasingStore()
  /// Calls of the KV service.
  private(set) var kvCalls = 0
  /// Leases that were granted and not revoked.
  private(set) var leases: [Int64] = []
  /// `--max-txn-ops`.
  var txnOperations = Limits.Leasing.txnOperations
  /// Called once, before the next watch is confirmed.
  var onWatch: (() -> Void)?
  /// A watch of this key is created only by `createHeldWatch`.
  var heldKey: Bytes?
  private var held: (exchange: Exchange, request: WatchRequest)?
  /// Answers a call with this status instead of serving it; nil for calls that it serves.
  var refusal: (_ path: String, _ message: Bytes) -> RPCStatus? = { _, _ in nil }
  private let server: HTTPServer
  private var context: ServerContext?
  private var deframers: [ObjectIdentifier: GRPCDeframer] = [:]
  private var watches: [(exchange: Exchange, request: WatchCreateRequest)] = []
  private var lastLease: Int64 = 0

  init(_ loop: EventLoop, _ url: String) throws {
    server = HTTPServer(loop, log: .silent)
    let context = ServerContext(handler: self)
    self.context = context
    try server.listen(try EndpointURL(parsing: url), context: context, tls: nil)
    server.start()
  }

  private var header: ResponseHeader { ResponseHeader(revision: store.revision) }

  func value(_ key: String) -> String? { store.pairs[Key(key)].map { String(utf8: $0.value) } }

  /// Writes past the protocol.
  func put(_ key: String, _ value: String) {
    _ = store.apply(
      TxnRequest(success: [RequestOp(request: .requestPut(PutRequest(key: key.bytes, value: value.bytes)))]))
  }

  func expire(_ lease: Int64) {
    leases.removeAll { $0 == lease }
    store.expire(lease)
  }

  func createHeldWatch() {
    heldKey = nil
    if let (exchange, request) = held.take() { watch(exchange, request) }
  }

  func cancelWatches() {
    for (exchange, request) in watches {
      exchange.sendMessage(WatchResponse(header: header, watchID: request.watchID, canceled: true).encoded())
    }
    watches = []
  }

  /// Sends the watchers their new events, and all output.
  func flush() {
    for (index, (exchange, request)) in watches.enumerated() {
      let events = store.changes.filter {
        $0.revision >= request.startRevision
          && KeyRange(request.key, request.rangeEnd).overlaps(KeyRange($0.key.bytes, []))
      }.map {
        KVEvent(
          type: $0.pair == nil ? .delete : .put,
          kv: $0.pair ?? KeyValue(key: $0.key.bytes, modRevision: $0.revision))
      }
      guard !events.isEmpty else { continue }
      watches[index].request.startRevision = store.revision + 1
      exchange.sendMessage(WatchResponse(header: header, watchID: request.watchID, events: events).encoded())
    }
    server.flush()
  }

  func close() { server.close() }

  func requestBegan(_ exchange: Exchange) {
    if exchange.path == History.path { return exchange.respond(200, body: #"{"cluster":"7"}"#.bytes) }
    deframers[ObjectIdentifier(exchange)] = GRPCDeframer(limit: 1 << 20)
  }

  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    exchange.consumed(bytes.count)
    try? deframers[ObjectIdentifier(exchange)]?.receive(bytes) { try? answer(exchange, Bytes($0)) }
  }

  private func answer(_ exchange: Exchange, _ message: Bytes) throws {
    if exchange.path.contains(".KV/") { kvCalls += 1 }
    if let status = refusal(exchange.path, message) { return exchange.fail(status) }
    switch exchange.path.split(separator: "/").last {
    case "Range":
      let range = try RangeRequest(decoding: message)
      let found = store.matching(KeyRange(range.key, range.rangeEnd))
      exchange.replyUnary(RangeResponse(header: header, kvs: found, count: Int64(found.count)).encoded())
    case "Txn":
      let txn = try TxnRequest(decoding: message)
      guard txn.operationCost <= txnOperations else { return exchange.fail(.tooManyOperations) }
      if let reply = store.apply(txn) {
        exchange.replyUnary(reply.encoded())
      } else {
        exchange.fail(.leaseNotFound)
      }
    case "LeaseGrant":
      lastLease += 1
      leases.append(lastLease)
      store.grant(lastLease)
      exchange.replyUnary(
        LeaseGrantResponse(id: lastLease, ttl: try LeaseGrantRequest(decoding: message).ttl).encoded())
    case "LeaseRevoke":
      expire(try LeaseRevokeRequest(decoding: message).id)
      exchange.replyUnary(Bytes())
    case "Watch": watch(exchange, try WatchRequest(decoding: message))
    default: exchange.replyUnary(Bytes())
    }
  }

  private func watch(_ exchange: Exchange, _ request: WatchRequest) {
    if case .cancelRequest(let cancel)? = request.requestUnion {
      watches.removeAll { $0.exchange === exchange && $0.request.watchID == cancel.watchID }
    }
    guard case .createRequest(var create)? = request.requestUnion else { return }
    guard create.key != heldKey else {
      held = (exchange, request)
      return
    }
    if create.startRevision == 0 { create.startRevision = store.revision + 1 }
    watches.append((exchange, create))
    onWatch.take()?()
    exchange.sendMessage(WatchResponse(header: header, watchID: create.watchID, created: true).encoded())
  }

  func requestEnded(_ exchange: Exchange) {}
  func requestCancelled(_ exchange: Exchange) {}
  func exchangeDrained(_ exchange: Exchange) {}
}
