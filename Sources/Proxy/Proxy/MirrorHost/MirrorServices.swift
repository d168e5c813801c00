import Base
import Event
import HTTP
import Mirror
import Services
import Wire

/// The services that a proxy with a mirror offers itself: reads over gRPC and JSON.
final class MirrorServices: ServerStatus, ReadAccounting, RequestHandling {
  /// Gets the requests that the mirror may answer, and those in JSON.
  private(set) var dispatcher: CallDispatcher!
  private let host: MirrorHost
  private var responder: Responder!

  /// - Parameters:
  ///   - forwarding: gets the calls that members must answer.
  ///   - pages: gets all requests that are no calls.
  init(
    _ host: MirrorHost, forwarding: MirrorForwarding, pages: any ExchangeHandler, loop: EventLoop
  ) {
    self.host = host
    let store = host.mirror.store
    responder = Responder(
      store: store, rights: nil, status: self, accounting: self, loop: loop,
      requestBytes: Limits.Client.sendBytes)
    let limit = Limits.Client.sendBytes
    let kv = KVService(
      requests: self, status: self, responder: responder, store: store, rights: nil,
      limits: .init(requestBytes: limit, txnOperations: Limits.Leasing.txnOperations))
    dispatcher = CallDispatcher(
      services: [MirroredKV(host, kv, elsewhere: forwarding)], others: forwarding, pages: pages,
      gateway: Gateway(messageLimit: limit), status: self, rights: nil, deferral: nil, metrics: CallMetrics(),
      loop: loop, options: .init(messageLimit: limit))
  }

  /// The methods whose calls the mirror may answer, the usual one first.
  private let methods = ["/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn"].compactMap { path in
    Wire.Method.at(path).map { (path: path.bytes, id: $0.id) }
  }

  /// Nil if members answer all calls of the method.
  func methodID(at target: Bytes) -> Int? { methods.first { $0.path == target }?.id }

  /// Call it at the end of each turn of the loop.
  func endTurn() {
    responder.endTurn()
    responder.scheduler.step()
  }

  // MARK: Interfaces of the services

  var memberCount: Int { 1 }
  func refusal(of exchange: Exchange, _ method: Wire.Method) -> RPCStatus? { nil }
  func header() -> ResponseHeader {
    var header = host.mirror.header
    header.staleSeconds = host.staleSeconds
    return header
  }
  func record(_ query: ReadQuery, bytes: Int, took: TimeSpan) {}

  /// The read has waited for its revision: `MirroredKV` confirms it first.
  func read(_ query: ReadQuery, for call: ServerCall) throws(RPCStatus) { responder.serve(query, for: call) }
  func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) throws(RPCStatus) {
    broken("a write reached the mirror")
  }
}
