import EtcdBase
import EtcdWire

/// Checks that depend on the request alone, not on the store. They run before anything else. As etcd 3.4:
/// etcdserver/api/v3rpc/key.go.
package enum RequestChecks {
  package static func check(_ request: RangeRequest) throws(RPCStatus) {
    if request.key.isEmpty { throw .keyNotProvided }
    // As etcd 3.7: checkRangeRequest.
    if case .unrecognized = request.sortOrder { throw .invalidSortOption }
    if case .unrecognized = request.sortTarget { throw .invalidSortOption }
  }

  package static func check(_ request: PutRequest) throws(RPCStatus) {
    if request.key.isEmpty { throw .keyNotProvided }
    if request.ignoreValue, !request.value.isEmpty { throw .valueProvided }
    if request.ignoreLease, request.lease != 0 { throw .leaseProvided }
  }

  package static func check(_ request: DeleteRangeRequest) throws(RPCStatus) {
    if request.key.isEmpty { throw .keyNotProvided }
  }

  /// Checks a transaction with everything nested in it. A nested one may have as many operations as the outer one
  /// left over.
  package static func check(_ request: TxnRequest, operationLimit: Int) throws(RPCStatus) {
    var total = 0
    try checkOperations(request, limit: operationLimit, &total)
    // After the limits, so that the work here is bounded.
    if mayWriteTwice(request.success) { _ = try writes(of: request.success) }
    if mayWriteTwice(request.failure) { _ = try writes(of: request.failure) }
  }

  private static func checkOperations(
    _ request: TxnRequest, limit: Int, _ total: inout Int
  ) throws(RPCStatus) {
    let operations = max(request.compare.count, request.success.count, request.failure.count)
    total += request.compare.count + request.success.count + request.failure.count
    if operations > limit || total > Limits.Txn.operations && total / 3 > limit { throw .tooManyOperations }
    for compare in request.compare { try check(compare) }
    for operation in request.success { try check(operation, limit: limit - operations, &total) }
    for operation in request.failure { try check(operation, limit: limit - operations, &total) }
  }

  /// Go etcd takes a comparison with an unknown result as true, which would turn a guarded write into an unconditional one.
  private static func check(_ compare: Compare) throws(RPCStatus) {
    if compare.key.isEmpty { throw .keyNotProvided }
    if case .unrecognized(let number) = compare.result { throw .unknown("compare result", number) }
    if case .unrecognized(let number) = compare.target { throw .unknown("compare target", number) }
  }

  private static func check(_ operation: RequestOp, limit: Int, _ total: inout Int) throws(RPCStatus) {
    switch operation.request {
    case .requestRange(let range): try check(range)
    case .requestPut(let put): try check(put)
    case .requestDeleteRange(let delete): try check(delete)
    case .requestTxn(let txn): try checkOperations(txn, limit: limit, &total)
    case nil: throw .keyNotFound
    }
  }

  // MARK: Duplicate keys

  /// False if the list certainly has no duplicate keys. Most lists have only puts and ranges, and keys with different checksums
  /// are different. Sorting the checksums costs much less than building a set of the keys.
  private static func mayWriteTwice(_ operations: [RequestOp]) -> Bool {
    if operations.isEmpty { return false }
    var checksums: [UInt32] = []
    checksums.reserveCapacity(operations.count)
    for operation in operations {
      switch operation.request {
      case .requestPut(let put): checksums.append(CRC32C.of(put.key))
      case .requestDeleteRange, .requestTxn: return true
      case .requestRange, nil: break
      }
    }
    checksums.sort()
    return checksums.indices.dropFirst().contains { checksums[$0] == checksums[$0 - 1] }
  }

  /// Keys that one list of operations may write.
  private struct Writes {
    var puts: Set<Key> = []
    var deletes = DeletedRanges()
  }

  /// Refuses a list that puts a key twice, or puts and deletes it. Deletes may overlap. Only one branch of a nested
  /// transaction runs, so both may write the same keys. As etcd 3.4: checkIntervals.
  private static func writes(of operations: [RequestOp]) throws(RPCStatus) -> Writes {
    var all = Writes()
    var puts: [Key] = []
    var nested: [TxnRequest] = []
    for operation in operations {
      switch operation.request {
      case .requestPut(let put): puts.append(Key(put.key))
      case .requestDeleteRange(let delete): all.deletes.insert(delete.key, delete.rangeEnd)
      case .requestTxn(let txn): nested.append(txn)
      case .requestRange, nil: break
      }
    }
    for txn in nested {
      let success = try writes(of: txn.success)
      let failure = try writes(of: txn.failure)
      // Avoids copying deeply nested sets again at each level.
      if all.puts.isEmpty, all.deletes.isEmpty {
        all.puts = success.puts
      } else {
        for key in success.puts { try add(key, to: &all) }
      }
      for key in failure.puts where !success.puts.contains(key) { try add(key, to: &all) }
      all.deletes.insert(success.deletes)
      all.deletes.insert(failure.deletes)
    }
    if puts.count > 1 { all.puts.reserveCapacity(all.puts.count + puts.count) }
    for key in puts { try add(key, to: &all) }
    return all
  }

  private static func add(_ key: Key, to writes: inout Writes) throws(RPCStatus) {
    if writes.deletes.contains(key) { throw .duplicateKey }
    if !writes.puts.insert(key).inserted { throw .duplicateKey }
  }
}

/// The ranges that a list of operations deletes. They are merged on the first lookup.
private struct DeletedRanges {
  private var merged: KeyIntervals = KeyIntervals()
  private var added: [KeyIntervals.Interval] = []

  var isEmpty: Bool { added.isEmpty && merged.ranges.isEmpty }

  /// A range end of one zero byte is taken literally, so that the range is empty. etcd 3.4 does not notice that a
  /// deletion "from key on" overlaps a put. Clients rely on such a transaction being accepted.
  mutating func insert(_ key: Bytes, _ rangeEnd: Bytes) {
    guard rangeEnd != RangeEnd.open, let range = KeyIntervals.Interval(key: key, rangeEnd: rangeEnd) else {
      return
    }
    added.append(range)
  }

  mutating func insert(_ other: DeletedRanges) { added += other.merged.ranges + other.added }

  mutating func contains(_ key: Key) -> Bool {
    if !added.isEmpty { (merged, added) = (KeyIntervals(merged.ranges + added), []) }
    return merged.contains(key.bytes)
  }
}
