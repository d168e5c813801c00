import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMVCC
import EtcdTelemetry
import EtcdWatchers
import EtcdWire

@testable import EtcdServices

/// The least that the services need: a store, a hub, and no users. A proxy with a copy of the keys is such a server.
///
/// Keys below `far/` belong to another server, as does the Lease service.
final class KeySpaceServer: ServerStatus, RequestHandling, ReadAccounting {
  let store = Store(backend: MemoryBackend(), leases: NoLeases())
  let hub = WatchHub(revision: 1, compactedRevision: 0, seed: 1)
  let loop = EventLoop()
  let metrics = CallMetrics()
  let other = OtherServer()
  let health = HealthService()
  private(set) var responder: Responder!
  private(set) var watch: WatchService!
  private(set) var dispatcher: CallDispatcher!

  init(readIndex: WatchService.ReadIndex? = nil) {
    responder = Responder(
      store: store, rights: nil, status: self, accounting: self, loop: loop, requestBytes: 1 << 20)
    watch = WatchService(
      store: store, hub: hub, rights: nil, status: self, loop: loop, messageLimit: 1 << 20,
      readIndex: readIndex)
    let kv = KVService(
      requests: self, status: self, responder: responder, store: store, rights: nil,
      limits: .init(requestBytes: 1 << 20, txnOperations: 128))
    dispatcher = CallDispatcher(
      services: [NearOrFar(near: kv, far: other), watch, health, other],
      pages: Pages(PageTable(), access: nil, log: .silent), gateway: Gateway(messageLimit: 1 << 20),
      status: self,
      rights: nil, deferral: nil, metrics: metrics, loop: loop, options: .init(messageLimit: 1 << 20))
  }

  func put(_ key: String, _ value: String) throws {
    var changes: [Change] = []
    _ = try store.put(PutRequest(key: key.bytes, value: value.bytes), into: &changes)
    hub.publish(changes, into: &hub.output)
    watch.deliver()
  }

  func refusal(of exchange: Exchange, _ method: EtcdWire.Method) -> RPCStatus? { nil }
  let memberCount = 1
  let hasBacklog = false
  func header() -> ResponseHeader { ResponseHeader(revision: store.currentRevision) }
  func propose(_ body: InternalRaftRequest.Body, for call: ServerCall) throws(RPCStatus) { throw .noLeader }
  func read(_ query: ReadQuery, for call: ServerCall) { responder.serve(query, for: call) }
  func record(_ query: ReadQuery, bytes: Int, took: TimeSpan) {}
}

/// Decides by its key who answers a range.
private final class NearOrFar: Service {
  static let name = KVService.name
  private let near: KVService
  private let far: OtherServer

  init(near: KVService, far: OtherServer) {
    self.near = near
    self.far = far
  }

  func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    if call.method.name == "Range" {
      let range = try decode(RangeRequest.self, message)
      if !range.key.starts(with: "far/".bytes) {
        return try near.range(range, call)
      }
    }
    far.receive(message, for: call)
  }

  func drained(_ call: ServerCall) { near.drained(call) }
  func cancelled(_ call: ServerCall) { call === far.call ? far.cancelled(call) : near.cancelled(call) }
}

/// Stands for another server: the test replies to its last call.
final class OtherServer: Service {
  static let name = "etcdserverpb.Lease"
  private(set) var requests: [Bytes] = []
  private(set) var call: ServerCall?
  private(set) var cancelledCalls = 0

  func receive(_ message: ByteSpan, for call: ServerCall) {
    requests.append(Bytes(message))
    self.call = call
  }
  func cancelled(_ call: ServerCall) { cancelledCalls += 1 }
}
