import EtcdBase
import EtcdHTTP
import EtcdWire

/// Decides from `RouteTable` which requests pass a readonly proxy, and which may be sent to a second member.
package enum ReadOnlyRules {
  package enum Verdict: Equatable, Sendable {
    case pass
    /// Pass only if the request message does nothing but read.
    case inspect
    case refuse
  }

  /// The gRPC message of a refusal.
  package static let refusal = "etcdproxy: readonly"

  /// The readers with one request: only these may be sent twice.
  private static let repeatable: Set<String> = Set(
    EtcdWire.Method.all.filter { verdict(call: $0.path) == .pass && !$0.kind.streamsRequests }.map(\.path))

  /// A call of gRPC by its path.
  package static func verdict(call path: String) -> Verdict {
    switch RouteTable.calls[path]?.effect {
    case .reads: .pass
    case .dependsOnRequest: .inspect
    case .writes, .debugs, .recovers, nil: .refuse
    }
  }

  /// The call may be sent twice: it has one request, and changes nothing.
  package static func isSafe(call path: String) -> Bool { repeatable.contains(path) }

  /// Sending the request twice has the same effect as sending it once.
  package static func isSafe(_ exchange: Exchange) -> Bool {
    if exchange.isGRPC { return isSafe(call: exchange.path) }
    switch exchange.method {
    case .head, .options: return true
    case .get: return !isWriting(page: exchange.target)
    case .post: return isSafe(gateway: exchange.path)
    default: return false
    }
  }

  // MARK: Pages

  /// A GET or HEAD of this target only reads. The target is decoded as members do it.
  package static func isReading(page target: Bytes) -> Bool { effect(ofPage: target) == .reads }

  /// Even a GET of this target writes.
  package static func isWriting(page target: Bytes) -> Bool { effect(ofPage: target) == .writes }

  package static func effect(ofPage target: Bytes) -> RouteTable.Effect? {
    RequestTarget(target).flatMap { RouteTable.entry(page: $0.text) }?.effect
  }

  // MARK: The JSON gateway

  package static func isSafe(gateway path: String) -> Bool {
    method(gateway: path).map { isSafe(call: $0.path) } ?? false
  }

  /// Nil if the path is not one of the JSON gateway. The path must be normalized: one with escapes names no method.
  package static func method(gateway path: String) -> EtcdWire.Method? {
    EtcdWire.Method.atGateway(path.hasPrefix("/v3beta/") ? "/v3/" + path.dropFirst("/v3beta/".count) : path)
  }

  // MARK: Requests that may read or write

  /// Returns the request encoded anew if it only reads, and nil otherwise. Forwarding those bytes instead of the client's ensures
  /// that a member cannot interpret the request differently.
  package static func onlyReads(_ method: EtcdWire.Method, _ request: Bytes) throws(RPCStatus)
    -> (any JSONMessage)?
  {
    func decoded<Message: WireMessage>(_ type: Message.Type) throws(RPCStatus) -> Message {
      try request.withSpan { bytes throws(RPCStatus) in try bytes.decoded(type) }
    }
    switch method.path {
    case "/etcdserverpb.KV/Txn":
      let txn: TxnRequest = try decoded(TxnRequest.self)
      return onlyReads(txn) ? txn : nil
    case "/etcdserverpb.Maintenance/Alarm":
      let alarm: AlarmRequest = try decoded(AlarmRequest.self)
      return alarm.action == .get ? alarm : nil
    case "/etcdserverpb.Maintenance/Downgrade":
      let downgrade: DowngradeRequest = try decoded(DowngradeRequest.self)
      return downgrade.action == .validate ? downgrade : nil
    default: return nil
    }
  }

  /// Neither branch of the transaction writes.
  package static func onlyReads(_ txn: TxnRequest) -> Bool {
    (txn.success + txn.failure).allSatisfy { operation in
      switch operation.request {
      case .requestRange: true
      case .requestTxn(let inner): onlyReads(inner)
      case .requestPut, .requestDeleteRange, nil: false
      }
    }
  }
}
