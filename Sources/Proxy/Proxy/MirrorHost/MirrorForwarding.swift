import EtcdBase
import EtcdHTTP
import EtcdInternalClient
import EtcdPolicy
import EtcdServices
import EtcdWire

/// Sends the calls to members that the mirror does not answer.
///
/// A gRPC call goes on as without a mirror: `continueCall` gets its exchange and first message. A call in JSON becomes a gRPC call to a
/// member, and its replies become JSON again.
final class MirrorForwarding: Service {
  static let name = ""
  typealias ContinueCall = (Exchange, EtcdWire.Method, _ message: UnsafeRawBufferPointer) -> Void
  private unowned let proxy: GRPCProxy
  private let continueCall: ContinueCall

  init(_ proxy: GRPCProxy, continueCall: @escaping ContinueCall) {
    self.proxy = proxy
    self.continueCall = continueCall
  }

  /// Gets a call with its first message.
  func forward(_ call: ServerCall, _ message: UnsafeRawBufferPointer) {
    guard call.exchange.isGRPC else {
      call.service = self
      do throws(RPCStatus) { try receive(message, for: call) } catch { call.fail(error) }
      return
    }
    call.handOver()
    continueCall(call.exchange, call.method, message)
  }

  // MARK: JSON

  func receive(_ message: UnsafeRawBufferPointer, for call: ServerCall) throws(RPCStatus) {
    // Writes in JSON would not wait until other proxies have given keys back.
    if proxy.leasing != nil, try writesKeys(call.method, message) { throw Self.writeRefusal }
    if let refusal = proxy.forwarder.namespaceRules.refusal(of: call.method) { throw refusal }
    let existing: MemberCall? = call.state as? MemberCall
    let rewriting: Rewriting = existing?.rewriting ?? proxy.namespace.rewriting(of: call.method)
    let request: Bytes = try rewriting.request?(message) ?? Bytes(message)
    let upstream: MemberCall = existing ?? MemberCall(open(call, rewriting), rewriting)
    call.state = upstream
    upstream.rpc.send(request)
    if !call.method.kind.streamsRequests { upstream.rpc.finish() }
    // A client may send faster than the member takes its messages.
    call.hold(upstream.rpc.heldBytes - call.heldBytes)
  }

  /// The gRPC call that stands for a call in JSON.
  private final class MemberCall {
    let rpc: RPC
    let rewriting: Rewriting
    init(_ rpc: RPC, _ rewriting: Rewriting) { (self.rpc, self.rewriting) = (rpc, rewriting) }
  }

  private static let writeRefusal = RPCStatus(
    .unimplemented, "etcdproxy: a proxy with a leasing prefix accepts writes over gRPC only")

  private func writesKeys(
    _ method: EtcdWire.Method, _ message: UnsafeRawBufferPointer
  ) throws(RPCStatus) -> Bool {
    switch method.path {
    case "/etcdserverpb.KV/Put", "/etcdserverpb.KV/DeleteRange": true
    case "/etcdserverpb.KV/Txn": !ReadOnlyRules.onlyReads(try message.decoded(TxnRequest.self))
    default: false
    }
  }

  private func open(_ call: ServerCall, _ rewriting: Rewriting) -> RPC {
    let headers = call.exchange.headers
    var metadata = headers.callerFields
    ForwardedFields.addClients(headers, call.exchange.clientAddress, to: &metadata)
    let options = RPCOptions(
      requiresLeader: headers.has("hasleader", "true"), metadata: metadata)
    let isUnary = call.method.kind == .unary
    var reply: Bytes?
    return proxy.client.open(
      call.method, options,
      onMessage: { message in
        do throws(RPCStatus) {
          let message = try rewriting.reply?(message) ?? Bytes(message)
          if isUnary {
            reply = message
          } else {
            message.withUnsafeBytes { call.send(encoded: $0) }
          }
        } catch { call.fail(error) }
      },
      onEnd: { failure in
        if let failure { return call.fail(failure.status) }
        if let reply { reply.withUnsafeBytes { call.reply(encoded: $0) } } else { call.finish() }
      })
  }

  func requestsEnded(_ call: ServerCall) { (call.state as? MemberCall)?.rpc.finish() }
  func cancelled(_ call: ServerCall) { (call.state as? MemberCall)?.rpc.cancel() }
}
