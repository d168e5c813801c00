import EtcdBase
import EtcdPolicy
import EtcdWire

/// A client's write, and the transaction that carries it to a member.
///
/// The transaction writes only while no other proxy owns a key that the write may change. Where one does, the same transaction asks it to
/// give the key back. etcd 3.4 (clientv3/leasing/kv.go, put and delete) needs two writes for a key that nobody owns.
struct GuardedWrite {
  enum Request {
    case put(PutRequest)
    case delete(DeleteRangeRequest)
    case txn(TxnRequest)
  }

  let request: Request
  /// Single keys that the write may change, without duplicates.
  private(set) var single: [Key] = []
  /// Ranges that it may change.
  private(set) var ranges: [KeyRange] = []
  /// Leasing keys that the write itself may delete or change. That takes the keys from their owners.
  private(set) var leasingKeys: [KeyRange] = []
  private let keys: LeasingKeys
  /// The write has too many keys to compare each in the transaction. Their owners are listed before, as for ranges.
  private(set) var isWide = false

  init(_ request: Request, _ keys: LeasingKeys) {
    self.request = request
    self.keys = keys
    var seen: Set<Key> = []
    var cost = 0
    switch request {
    case .put(let put): note(KeyRange(put.key, []), &seen)
    case .delete(let delete): note(KeyRange(delete.key, delete.rangeEnd), &seen)
    case .txn(let txn):
      // Without a comparison only the success branch can run.
      let reachable = txn.compare.isEmpty ? TxnRequest(success: txn.success) : txn
      for range in reachable.writtenRanges { note(range, &seen) }
      cost = txn.compare.isEmpty ? txn.operationCost - txn.success.count : txn.operationCost
    }
    let guards = single.count + ranges.count + leasingKeys.count
    isWide = guards + max(cost, 1) > Limits.Leasing.txnOperations
  }

  private mutating func note(_ range: KeyRange, _ seen: inout Set<Key>) {
    if let taken = range.common(with: keys.all) { leasingKeys.append(taken) }
    guard range.isSingle else { return ranges.append(range) }
    if seen.insert(Key(range.key)).inserted { single.append(Key(range.key)) }
  }

  var writesNothing: Bool { single.isEmpty && ranges.isEmpty }

  /// The leasing keys to list before the write is tried, to find their owners.
  var toBeListed: [KeyRange] {
    ranges.map { keys.of($0) } + leasingKeys + (isWide ? single.map { KeyRange(keys.of($0), []) } : [])
  }

  // MARK: The transaction

  /// One comparison, and the operation that runs if any comparison fails.
  private struct Guard {
    var compare: Compare
    var key: Key?
    var otherwise: RequestOp?
  }

  /// - Parameter listed: the revision at which no other proxy owned any of `toBeListed`.
  func transaction(listed: Int64, _ standing: (Key) -> LeasingTable.Standing) -> Plan {
    let guards = isWide ? [Guard(compare: LeasingKeys.areOld(covered, since: listed))] : each(listed, standing)
    let operations =
      switch request {
      case .put(let put): [RequestOp(request: .requestPut(put))]
      case .delete(let delete): [RequestOp(request: .requestDeleteRange(delete))]
      case .txn(let txn): txn.compare.isEmpty ? txn.success : [RequestOp(request: .requestTxn(txn))]
      }
    return Plan(
      request: TxnRequest(
        compare: guards.map { $0.compare }, success: operations, failure: guards.compactMap { $0.otherwise }),
      guarded: guards.compactMap { $0.key })
  }

  private func each(_ listed: Int64, _ standing: (Key) -> LeasingTable.Standing) -> [Guard] {
    single.map { key -> Guard in
      let standing = standing(key)
      let isOwned = if case .owned = standing { true } else { false }
      let look = RequestOp(request: .requestRange(RangeRequest(key: keys.of(key), keysOnly: true)))
      return Guard(
        compare: keys.isNotForeign(key, standing), key: key,
        otherwise: isOwned ? look : keys.revocation(of: key))
    } + toBeListed.map { Guard(compare: LeasingKeys.areOld($0, since: listed)) }
  }

  /// One range around all of `toBeListed`. Another key in it that gets an owner meanwhile costs another attempt, and no more.
  private var covered: KeyRange {
    let listed = toBeListed
    let first = listed.map { Key($0.key) }.min() ?? Key([])
    let isOpen = listed.contains { $0.end == .open }
    let last = listed.map { Key($0.isSingle ? $0.key + [0] : $0.rangeEnd) }.max() ?? Key([])
    return KeyRange(first.bytes, isOpen ? [0] : last.bytes)
  }

  struct Plan {
    let request: TxnRequest
    /// The keys whose owners the transaction asks for them, or reads.
    fileprivate let guarded: [Key]

    enum Outcome {
      case done([ResponseOp])
      /// Others own these keys and have been asked for them. `leasingKeys` are the create revisions of leasing keys that should be ours.
      case held(by: [Key], leasingKeys: [Key: Int64])
      case malformed
    }

    func outcome(of reply: TxnResponse) -> Outcome {
      if reply.succeeded { return .done(reply.responses) }
      guard reply.responses.count == guarded.count else { return .malformed }
      var held: [Key] = []
      var found: [Key: Int64] = [:]
      for (key, response) in zip(guarded, reply.responses) {
        switch response.response {
        case .responseTxn(let revocation)?: if revocation.succeeded { held.append(key) }
        case .responseRange(let look)?: found[key] = look.kvs.first?.createRevision ?? 0
        default: return .malformed
        }
      }
      return .held(by: held, leasingKeys: found)
    }
  }

  // MARK: The outcome

  /// The reply to the client.
  func reply(_ done: [ResponseOp], _ header: ResponseHeader?) -> Bytes? {
    switch (request, done.first?.response) {
    case (.put, .responsePut(var put)?):
      put.header = header
      return put.encoded()
    case (.delete, .responseDeleteRange(var delete)?):
      delete.header = header
      return delete.encoded()
    case (.txn(let txn), _):
      guard var reply = Self.reply(to: txn, done) else { return nil }
      reply.header = header
      return reply.encoded()
    default: return nil
    }
  }

  private static func reply(to txn: TxnRequest, _ done: [ResponseOp]) -> TxnResponse? {
    if txn.compare.isEmpty { return TxnResponse(succeeded: true, responses: done) }
    if case .responseTxn(let reply)? = done.first?.response { return reply }
    return nil
  }

  /// The changes that the write made, in order.
  func changes(_ done: [ResponseOp]) -> [LeasingChange] {
    switch request {
    case .put(let put): [.put(put)]
    case .delete(let delete): [.delete(KeyRange(delete.key, delete.rangeEnd))]
    case .txn(let txn): Self.reply(to: txn, done).map { Self.changes(txn, $0) } ?? []
    }
  }

  private static func changes(_ txn: TxnRequest, _ reply: TxnResponse) -> [LeasingChange] {
    zip(reply.succeeded ? txn.success : txn.failure, reply.responses).flatMap {
      operation, response -> [LeasingChange] in
      switch (operation.request, response.response) {
      case (.requestPut(let put)?, _): [.put(put)]
      case (.requestDeleteRange(let delete)?, _): [.delete(KeyRange(delete.key, delete.rangeEnd))]
      case (.requestTxn(let inner)?, .responseTxn(let reply)?): changes(inner, reply)
      default: []
      }
    }
  }
}

extension TxnRequest {
  /// The number that members compare with `--max-txn-ops`: the longest list of each level, added up. As etcd 3.4:
  /// etcdserver/api/v3rpc/key.go, checkTxnRequest.
  var operationCost: Int {
    let inner = (success + failure).map {
      if case .requestTxn(let txn)? = $0.request { txn.operationCost } else { 0 }
    }
    return max(compare.count, success.count, failure.count) + (inner.max() ?? 0)
  }

  /// The reply, if the proxy knows every key that is compared and read; nil if a member must answer. The operations of the other branch do
  /// not matter. As etcd 3.4: clientv3/leasing/txn.go, eval.
  func reply(_ header: ResponseHeader?, _ content: (Key) -> KeyValue??) -> TxnResponse? {
    guard operationCost <= Limits.Leasing.txnOperations, !success.isEmpty || !failure.isEmpty else {
      return nil
    }
    var holds = true
    for each in compare {
      guard !each.key.isEmpty, each.rangeEnd.isEmpty, let pair = content(Key(each.key)),
        let result = each.holds(for: pair)
      else { return nil }
      holds = holds && result
    }
    // As a member: the header of an operation in a transaction holds only the revision.
    let inner: ResponseHeader = ResponseHeader(revision: header?.revision ?? 0)
    var responses: [ResponseOp] = []
    for operation in holds ? success : failure {
      guard case .requestRange(let range)? = operation.request, range.isForOwner,
        let pair = content(Key(range.key))
      else { return nil }
      responses.append(ResponseOp(response: .responseRange(range.reply(pair, inner))))
    }
    return TxnResponse(header: header, succeeded: holds, responses: responses)
  }
}
