import EtcdBase
import EtcdWire

// Requests for keys, whose replies are checked.
extension Caller {
  /// A key as the present endpoint knows it.
  func local(_ key: Bytes) -> Bytes { Bytes(key.dropFirst(endpoint.traits.namespace.count)) }

  /// Sends a transaction with one operation and no comparison as a plain range, put or deletion.
  @discardableResult
  func run(_ txn: TxnRequest, asJSON: Bool = false, timeout: TimeSpan = .seconds(5)) -> Reply<TxnResponse> {
    func send<Response: WireMessage & JSONMessage>(
      _ method: String, _ request: some WireMessage & JSONMessage, _ asTxn: (Response) -> TxnResponse
    ) -> Reply<TxnResponse> {
      let (reply, attempt): (Reply<Response>, Attempt) =
        asJSON
        ? post("kv/" + method.lowercased(), request, timeout: timeout)
        : call("KV/" + method, request, timeout: timeout)
      truth.check(txn, reply.map(asTxn), of: attempt)
      return reply.map(asTxn)
    }
    let sent = txn.mappingKeys(local)
    switch sent.compare.isEmpty && sent.failure.isEmpty && sent.success.count == 1
      ? sent.success[0].request : nil
    {
    case .requestRange(let range):
      return send("Range", range) { (response: RangeResponse) in
        TxnResponse(response.header, .responseRange(response))
      }
    case .requestPut(let put):
      return send("Put", put) { (response: PutResponse) in TxnResponse(response.header, .responsePut(response))
      }
    case .requestDeleteRange(let delete):
      return send("DeleteRange", delete) { (response: DeleteRangeResponse) in
        TxnResponse(response.header, .responseDeleteRange(response))
      }
    default: return send("Txn", sent) { (response: TxnResponse) in response }
    }
  }

  /// Reads all keys with `RangeStream`.
  func stream(_ range: RangeRequest) -> Reply<TxnResponse> {
    var sent = range
    sent.key = local(range.key)
    sent.rangeEnd = local(range.rangeEnd)
    let stream = start("KV/RangeStream", sent, timeout: .seconds(5))
    stream.attempt.isRangeStream = true
    if !wait(atMost: .seconds(5), until: { stream.isOver }) { stream.cancel() }
    var whole = RangeResponse()
    while let part = (stream.takeMessage() as RangeStreamResponse?)?.rangeResponse {
      whole = RangeResponse(
        header: part.header ?? whole.header, kvs: whole.kvs + part.kvs, more: part.more, count: part.count)
    }
    let reply: Reply<TxnResponse> =
      stream.failure.map { .failure($0) } ?? .success(TxnResponse(whole.header, .responseRange(whole)))
    truth.check(TxnRequest(only: .requestRange(range)), reply, of: stream.attempt)
    return reply
  }

  func compact(at revision: Int64, timeout: TimeSpan = .seconds(5)) -> Failure? {
    let (reply, attempt): (Reply<CompactionResponse>, _) = call(
      "KV/Compact", CompactionRequest(revision: revision, physical: chance.oneIn(3)), timeout: timeout)
    let window = truth.window(of: attempt)
    guard case .failure(let failure) = reply else {
      expect(
        truth.explains(window) { $0.compacted == revision },
        "\(attempt) compacts at \(revision) without an effect")
      truth.checkPermitted(attempt, in: window) { $0.access.isRoot(attempt.user) }
      counts.add("compactions")
      return nil
    }
    truth.checkRefusal(
      failure, of: attempt, in: window, isPermitted: { !$0.access.isEnabled || $0.access.isRoot(attempt.user) }
    ) { state throws(State.Refusal) in try state.compact(at: revision) }
    return failure
  }
}

extension TxnResponse {
  init(_ header: ResponseHeader?, _ only: ResponseOp.Response) {
    self.init(header: header, succeeded: true, responses: [ResponseOp(response: only)])
  }
}

extension Result {
  var value: Success? { try? get() }
  var failure: Failure? { if case .failure(let failure) = self { failure } else { nil } }
}
