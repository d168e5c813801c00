import EtcdBase
import EtcdDownstream
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdPolicy
import EtcdServices
import EtcdSharing
import EtcdTelemetry
import EtcdWire

/// Answers reads of the keys that the proxy owns, and carries out writes once other owners have given their keys back.
package final class LeasedKeys: AnswerSource {
  private let hub: LeasingHub

  /// - Parameter namespace: holds the leasing keys, and the keys of all calls that this source gets.
  package init(
    _ link: ClusterLink, prefix: Bytes, within namespace: Namespace, _ watches: SharedWatches,
    _ cache: CachedReads,
    _ authentication: AuthenticationMonitor
  ) {
    hub = LeasingHub(link, LeasingKeys(prefix: prefix, within: namespace), watches, cache, authentication)
  }

  package func start() { hub.start() }

  package var traceName: String? { "leasing" }

  package func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    switch call.kind {
    case .put: return write(.put(try message.decoded(PutRequest.self)), call)
    case .deleteRange: return write(.delete(try message.decoded(DeleteRangeRequest.self)), call)
    case .txn:
      let txn = try call.txn(message)
      guard call.head.isAnonymous, let reply = hub.read(txn) else { return write(.txn(txn), call) }
      call.send(reply)
    default:
      guard call.head.isAnonymous else { return false }
      let range = try message.decoded(RangeRequest.self)
      hub.read(range) { reply in
        if let reply { call.send(reply) } else { range.encoded().withSpan(call.passOn) }
      }
    }
    return true
  }

  private func write(_ request: GuardedWrite.Request, _ call: ProxyCall) -> Bool {
    let write = GuardedWrite(request, hub.keys)
    if write.writesNothing { return false }
    var caller = call.callerFields
    ForwardedFields.addClients(call.exchange.headers, call.exchange.clientAddress, to: &caller)
    call.addTraceContext(to: &caller)
    let writer = LeasingWriter(hub, write, caller: caller) { result in
      switch result {
      case .success(let reply): call.send(reply)
      case .failure(let failure): call.server.fail(failure.status, isUnsent: failure.isUnsent)
      }
    }
    call.answer = writer
    writer.begin()
    return true
  }

  package func dropState(_ reason: StateLoss) {
    if reason == .historyChanged { hub.session.end("the cluster has another history", isGone: false) }
    if reason == .unverifiable {
      hub.session.end("the owned keys cannot be verified after a reconnection", isGone: false)
    }
  }

  package func drain(_ done: @escaping () -> Void) { hub.leave(done) }

  package func appendMetrics(to text: inout MetricsText) {
    text.gauge(
      "etcd_grpc_proxy_leasing_session", "1 if the proxy has a leasing session and can own keys, 0 otherwise.",
      hub.table.session != 0 ? 1 : 0)
    text.gauge(
      "etcd_grpc_proxy_leasing_keys", "Number of keys that this proxy owns through leasing.", hub.table.count)
    text.counter(
      "etcd_grpc_proxy_leasing_hits_total",
      "Total number of reads of owned keys served without contacting a member.", hub.table.hits
    )
    text.counter(
      "etcd_grpc_proxy_leasing_revoked_total",
      "Total number of keys whose ownership this proxy was asked to release.",
      hub.table.revoked)
  }
}
