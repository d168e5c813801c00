import EtcdBase
import EtcdEvent
import EtcdMirror
import EtcdServices
import EtcdWire

/// The services that a proxy with a mirror offers itself: reads over gRPC and JSON.
final class MirrorServices: RequestHandling {
  private let host: MirrorHost
  private let status: ProxyStatus
  private let responder: Responder

  init(_ host: MirrorHost, _ status: ProxyStatus, loop: EventLoop) {
    self.host = host
    self.status = status
    responder = Responder(
      store: host.mirror.store, rights: nil, status: status, accounting: status, loop: loop,
      requestBytes: Limits.Client.sendBytes)
  }

  /// - Parameter forwarding: gets the calls that members must answer.
  func makeKV(forwarding: MirrorForwarding) -> MirroredKV {
    let kv: KVService = KVService(
      requests: self, status: status, responder: responder, store: host.mirror.store, rights: nil,
      limits: .init(requestBytes: Limits.Client.sendBytes, txnOperations: Limits.Leasing.txnOperations))
    return MirroredKV(host, kv, elsewhere: forwarding)
  }

  /// The methods whose calls the mirror may answer, the usual one first.
  private let methods = ["Range", "Txn", "RangeStream"].compactMap { name in
    EtcdWire.Method.at("/etcdserverpb.KV/" + name).map { (path: $0.path.bytes, id: $0.id) }
  }

  /// Nil if members answer all calls of the method.
  func methodID(at target: Bytes) -> Int? { methods.first { $0.path == target }?.id }

  /// Call it at the end of each turn of the loop.
  func endTurn() {
    responder.endTurn()
    responder.scheduler.step()
  }

  // MARK: RequestHandling

  /// The read has waited for its revision: `MirroredKV` confirms it first.
  func read(_ query: ReadQuery, for call: ServerCall) throws(RPCStatus) { responder.serve(query, for: call) }
  func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) throws(RPCStatus) {
    broken("a write reached the mirror")
  }
}
