import EtcdBase
import EtcdMVCC
import EtcdWire

/// KV RPCs. As etcd 3.4: etcdserver/api/v3rpc/key.go and etcdserver/v3_server.go.
package final class KVService: Service {
  package static let name = "etcdserverpb.KV"

  package struct RequestLimits {
    /// `--max-request-bytes`.
    var requestBytes: Int
    /// `--max-txn-ops`.
    var txnOperations: Int

    package init(requestBytes: Int, txnOperations: Int) {
      self.requestBytes = requestBytes
      self.txnOperations = txnOperations
    }
  }

  private unowned let requests: any RequestHandling
  private unowned let status: any ServerStatus
  private let responder: Responder
  private let store: Store
  private let rights: CallerRights?
  private let limits: RequestLimits

  package init(
    requests: any RequestHandling, status: any ServerStatus, responder: Responder, store: Store,
    rights: CallerRights?, limits: RequestLimits
  ) {
    self.requests = requests
    self.status = status
    self.responder = responder
    self.store = store
    self.rights = rights
    self.limits = limits
  }

  package func receive(_ message: ByteSpan, for call: ServerCall) throws(RPCStatus) {
    switch call.method.name {
    case "Range": try range(decode(RangeRequest.self, message), call)
    case "Put": try put(decode(PutRequest.self, message), call)
    case "Txn": try txn(decode(TxnRequest.self, message), call)
    case "DeleteRange": try deleteRange(decode(DeleteRangeRequest.self, message), call)
    case "Compact": try compact(decode(CompactionRequest.self, message), call)
    case "RangeStream": try range(decode(RangeRequest.self, message), call)
    default: throw .unknownMethod(call.method.name, of: Self.name)
    }
  }

  package func drained(_ call: ServerCall) { (call.state as? RangeSender).map(responder.scheduler.resume) }
  package func cancelled(_ call: ServerCall) { (call.state as? RangeSender).map(responder.scheduler.cancel) }

  package func range(_ request: RangeRequest, _ call: ServerCall) throws(RPCStatus) {
    try RequestChecks.check(request)
    if request.serializable {
      responder.serve(.range(request), for: call)
    } else {
      try requests.read(.range(request), for: call)
    }
  }

  private func put(_ request: PutRequest, _ call: ServerCall) throws(RPCStatus) {
    try RequestChecks.check(request)
    if store.isCold, try waitsForDisk(.put(request), request, call) { return }
    try requests.propose(.put(request), for: call)
  }

  private func deleteRange(_ request: DeleteRangeRequest, _ call: ServerCall) throws(RPCStatus) {
    try RequestChecks.check(request)
    // Rights are checked here too, so that a refused request costs no entry.
    try rights?.enforced?.requireRights(to: .deleteRange(request), call)
    if store.isCold, try waitsForDisk(.deleteRange(request), request, call) { return }
    try requests.propose(.deleteRange(request), for: call)
  }

  package func txn(_ request: TxnRequest, _ call: ServerCall) throws(RPCStatus) {
    try RequestChecks.check(request, operationLimit: limits.txnOperations)
    // Rights first: the next checks read the store, and their errors would tell how the comparisons end.
    try rights?.enforced?.requireRights(to: .txn(request), call)
    if store.isCold, try waitsForDisk(.txn(request), request, call) { return }
    try store.checkComparisons(of: request)
    guard request.isReadOnly else {
      try store.checkReply(of: request, requestBytes: limits.requestBytes)
      try store.checkRanges(of: request, checksPuts: status.memberCount == 1)
      return try requests.propose(.txn(request), for: call)
    }
    call.isReadOnlyTxn = true
    if request.isSerializable {
      responder.serve(.txn(request), for: call)
    } else {
      try requests.read(.txn(request), for: call)
    }
  }

  /// A write fetches its rows before it is proposed. Waiting for them when it is applied would delay every later write and linearizable
  /// read. The request then starts over, so that a mirror decides anew whether it may serve it.
  @inline(never)
  private func waitsForDisk(_ body: InternalRaftRequest.Body, _ request: some WireMessage, _ call: ServerCall)
    throws(RPCStatus) -> Bool
  {
    try rights?.enforced?.requireRights(to: body, call)
    return responder.waitsForDisk(body, call) {
      request.encoded().withSpan { call.owner.deliver($0, call) }
    }
  }

  private func compact(_ request: CompactionRequest, _ call: ServerCall) throws(RPCStatus) {
    try rights?.enforced?.requireAdmin(call)
    try requests.propose(.compaction(request), for: call)
  }
}
