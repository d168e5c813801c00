import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdWire

/// A call of the KV service at a proxy that owns keys. The proxy answers reads of its own keys. Writes wait until other owners have
/// given their keys back. Everything else goes to a member as it came.
final class LeasingCall: KVCall {
  private let hub: LeasingHub
  private let method: EtcdWire.Method
  private var writer: LeasingWriter?

  init(_ exchange: Exchange, _ proxy: GRPCProxy, _ hub: LeasingHub, _ method: EtcdWire.Method, _ kind: Kind) {
    self.hub = hub
    self.method = method
    super.init(exchange, proxy, method, kind)
  }

  override func handle(_ request: UnsafeRawBufferPointer) throws(RPCStatus) {
    // Members judge each call with a token.
    let isAnonymous = !exchange.headers.namesCaller
    switch kind {
    case .range:
      let range = try request.decoded(RangeRequest.self)
      guard isAnonymous else { return try super.handle(request) }
      let message = Bytes(request)
      hub.read(range) { [self] reply in
        if let reply { self.reply(reply.encoded()) } else { passOn(message) }
      }
    case .rangeStream: try super.handle(request)
    case .put: try write(.put(try request.decoded(PutRequest.self)), request)
    case .deleteRange: try write(.delete(try request.decoded(DeleteRangeRequest.self)), request)
    case .txn:
      let txn = try request.decoded(TxnRequest.self)
      if isAnonymous, let reply = hub.read(txn) { return self.reply(reply.encoded()) }
      try write(.txn(txn), request)
    }
  }

  private func passOn(_ message: Bytes) {
    guard !isOver else { return }
    message.withUnsafeBytes { bytes in
      do throws(RPCStatus) { try super.handle(bytes) } catch { fail(error) }
    }
  }

  private func write(
    _ request: GuardedWrite.Request, _ message: UnsafeRawBufferPointer
  ) throws(RPCStatus) {
    // The writer makes its own calls, which do not pass `rewriting`.
    if let check = proxy.namespace.leases?.rewriting(of: method).request { _ = try check(message) }
    let write = GuardedWrite(request, hub.keys)
    if write.writesNothing { return try super.handle(message) }
    let writer = LeasingWriter(proxy, hub, write, caller: exchange.headers.callerFields) { [self] result in
      self.writer = nil
      switch result {
      case .success(let reply): self.reply(reply)
      case .failure(let status): fail(status)
      }
    }
    self.writer = writer
    writer.begin()
  }

  override func cancel() {
    super.cancel()
    writer?.giveUp()
    writer = nil
  }
}
