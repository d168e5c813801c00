import EtcdBase
import EtcdWire

// The checkers' own definitions of what a transaction is, from docs/guarantees.md.
extension TxnRequest {
  init(only request: RequestOp.Request) { self.init(success: [RequestOp(request: request)]) }

  /// The ranges, puts and deletions of all branches.
  var leaves: [RequestOp.Request] {
    (success + failure).compactMap(\.request).flatMap {
      if case .requestTxn(let nested) = $0 { nested.leaves } else { [$0] }
    }
  }

  var putValues: [Bytes] { leaves.compactMap { if case .requestPut(let put) = $0 { put.value } else { nil } } }
  var onlyReads: Bool { leaves.allSatisfy { if case .requestRange = $0 { true } else { false } } }

  var namesKeys: Bool {
    !compare.isEmpty
      || (success + failure).contains {
        if case .requestTxn(let nested) = $0.request { nested.namesKeys } else { true }
      }
  }

  var mayBeStale: Bool {
    let operations = success + failure
    return !operations.isEmpty
      && operations.allSatisfy {
        if case .requestRange(let range) = $0.request { range.serializable } else { false }
      }
  }

  /// The same request with other keys.
  func mappingKeys(_ map: (Bytes) -> Bytes) -> TxnRequest {
    func change(_ key: inout Bytes) { if !key.isEmpty { key = map(key) } }
    func mapped(_ operation: RequestOp) -> RequestOp {
      switch operation.request {
      case .requestRange(var range):
        change(&range.key)
        change(&range.rangeEnd)
        return RequestOp(request: .requestRange(range))
      case .requestPut(var put):
        change(&put.key)
        return RequestOp(request: .requestPut(put))
      case .requestDeleteRange(var delete):
        change(&delete.key)
        change(&delete.rangeEnd)
        return RequestOp(request: .requestDeleteRange(delete))
      case .requestTxn(let nested): return RequestOp(request: .requestTxn(nested.mappingKeys(map)))
      case nil: return operation
      }
    }
    var result = TxnRequest(compare: compare, success: success.map(mapped), failure: failure.map(mapped))
    for place in compare.indices {
      change(&result.compare[place].key)
      change(&result.compare[place].rangeEnd)
    }
    return result
  }
}

extension TxnResponse {
  /// The form in which the model returns it: without headers, and with the keys as the members store them.
  func normalized(namespace: Bytes) -> TxnResponse {
    func stored(_ pair: KeyValue) -> KeyValue { pair.prefixed(by: namespace) }
    let results = responses.map { operation -> ResponseOp in
      switch operation.response {
      case .responseRange(let range):
        ResponseOp(
          response: .responseRange(
            RangeResponse(kvs: range.kvs.map(stored), more: range.more, count: range.count)))
      case .responsePut(let put):
        ResponseOp(response: .responsePut(PutResponse(prevKv: put.prevKv.map(stored))))
      case .responseDeleteRange(let delete):
        ResponseOp(
          response: .responseDeleteRange(
            DeleteRangeResponse(deleted: delete.deleted, prevKvs: delete.prevKvs.map(stored))))
      case .responseTxn(let nested): ResponseOp(response: .responseTxn(nested.normalized(namespace: namespace)))
      case nil: operation
      }
    }
    return TxnResponse(succeeded: succeeded, responses: results)
  }
}

extension KeyValue {
  func prefixed(by namespace: Bytes) -> KeyValue {
    var result = self
    result.key = namespace + key
    return result
  }
}

/// A message as a finding shows it.
func shown(_ message: some JSONMessage) -> String { String(String(utf8: message.json()).prefix(1_500)) }
