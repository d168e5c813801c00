import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTransport
import EtcdWire

/// One request of the `TenantLedger`. It tries the members in turn until one can serve it.
final class LedgerCall: RoutedRequest, CallHandler {
  static let malformed: RPCStatus = RPCStatus(
    .internalError, "etcdproxy: a member sent a malformed reply about tenants")
  private static let unsupported: RPCStatus = RPCStatus(
    .failedPrecondition,
    "etcdproxy: no reachable member supports tenants: the endpoints must be members of etcd-swift later than 0.3.0"
  )

  let lane: Lane = .calls
  private let members: UpstreamMembers
  private let route: MemberRoute
  private let path: LedgerRoute
  private let message: Bytes
  private var done: ((Result<Bytes, RPCStatus>) -> Void)?
  private var call: Call?
  private var timer: Timer?
  private var deframer: GRPCDeframer = GRPCDeframer(limit: Limits.LedgerCall.replyBytes)
  private var reply: Bytes?
  /// The error to report if no other member serves the request.
  private var failure: RPCStatus?

  init(_ members: UpstreamMembers, _ path: LedgerRoute, _ message: Bytes) {
    (self.members, self.path, self.message) = (members, path, message)
    route = MemberRoute(members)
  }

  /// The route keeps the call alive until `done`.
  func start(_ done: @escaping (Result<Bytes, RPCStatus>) -> Void) {
    self.done = done
    // Posted, because a route without members fails at once.
    members.loop.post { [self] in
      timer = Timer(members.loop, after: Limits.LedgerCall.time) { [weak self] in
        guard let self else { return }
        if let pool = route.pool { members.probeSoon(pool.id) }
        finish(.failure(.timeout))
      }
      route.send(self)
    }
  }

  private var onlyReads: Bool { path != .compact }

  private func finish(_ result: Result<Bytes, RPCStatus>) {
    timer = nil
    route.end()
    call.take()?.cancel()
    done.take()?(result)
  }

  /// Without `Via`, by which members recognize forwarded requests. It cannot loop, because proxies refuse it.
  func open(on connection: UpstreamConnection) -> Bool {
    (deframer, reply) = (GRPCDeframer(limit: Limits.LedgerCall.replyBytes), nil)
    guard let call = connection.open(path.rawValue, timeout: nil, metadata: HeaderList(), self) else {
      return false
    }
    self.call = call
    call.sendMessage(message)
    call.finish()
    return true
  }

  func refused(_ refusal: MemberRoute.Refusal) {
    finish(.failure(route.mayHaveArrived ? refusal.status : failure ?? refusal.status))
  }

  func callBody(_ call: Call, _ bytes: UnsafeRawBufferPointer) {
    call.consumed(bytes.count)
    guard call === self.call, call.status == 200 else { return }
    do { try deframer.receive(bytes) { reply = Bytes($0) } } catch { finish(.failure(Self.malformed)) }
  }

  func callEnded(_ call: Call) {
    guard call === self.call else { return }
    self.call.take()?.cancel()
    guard route.accepts(call) else { return route.cameBack(isWhole: true) }
    let fault = call.grpcStatus
    let status = RPCStatus(StatusCode(rawValue: UInt32(clamping: fault.code)), fault.message)
    if status.code == .ok { return finish(reply.map { .success($0) } ?? .failure(Self.malformed)) }
    let isUnserved = route.mayTryAnother(after: status.message)
    if status.code == .unimplemented {
      failure = failure ?? Self.unsupported
    } else if isUnserved || status.code == .failedPrecondition || onlyReads && status.code == .unavailable {
      failure = status
    } else {
      return finish(.failure(status))
    }
    route.passOver()
    route.send(self)
  }

  func callFailed(_ call: Call, _ failure: CallFailure) {
    guard call === self.call else { return }
    self.call = nil
    route.callFailed(failure, isWhole: true, onlyReads: onlyReads)
  }
}
