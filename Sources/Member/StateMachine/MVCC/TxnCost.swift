import Base
import Wire

// The cost of a transaction, checked by the member that proposes it. Once it is in the log, every member must run it
// in one step, with the same result.

extension Store {
  /// Refuses comparisons that would block the loop.
  package func checkComparisons(of request: TxnRequest) throws(RPCStatus) {
    var worst = ComparedKeys()
    count(request, into: &worst)
    if worst.all <= Limits.Txn.comparedKeys { return }
    // Comparisons mostly end early: to see that a prefix is empty, the first key is enough.
    var budget = Limits.Txn.comparedKeys
    if worst.all - worst.dearest <= Limits.Txn.comparedKeysAtWorst {
      _ = chosenBranch(of: request, &budget)
    } else {
      budget = -1
    }
    if budget < 0 { throw .requestTooLarge }
  }

  /// Refuses a writing transaction whose reply would have too many rows or bytes.
  package func checkReply(of request: TxnRequest, requestBytes: Int) throws(RPCStatus) {
    let rows = replyRows(request)
    if rows > Limits.Txn.rangeRows { throw .requestTooLarge }
    // No row is larger than a request. With few rows, as nearly always, the sizes need not be read.
    if rows <= Limits.Txn.replyBytes / max(1, requestBytes) { return }
    var left = Limits.Txn.replyBytes
    try walk(request, chosenBranch(of: request)) { (operation: RequestOp, _) throws(RPCStatus) in
      switch operation.request {
      case .requestRange(let range)? where !range.countOnly && !range.keysOnly:
        left -= rowBytes(KeyRange(range.key, range.rangeEnd), limit: range.pageLimit, below: left)
      case .requestPut(let put)? where put.prevKv: left -= rowBytes(KeyRange(put.key, []), below: left)
      case .requestDeleteRange(let delete)? where delete.prevKv:
        left -= rowBytes(KeyRange(delete.key, delete.rangeEnd), below: left)
      default: break
      }
      if left < 0 { throw .replyTooLarge }
    }
  }

  /// True if a `TxnComputation` should run this read-only transaction.
  package func isLarge(_ request: TxnRequest) -> Bool { replyRows(request) > Limits.Range.sliceRows }

  /// Bytes of a range's newest rows, counted until they exceed `bound`.
  private func rowBytes(_ range: KeyRange, limit: Int = .max, below bound: Int) -> Int {
    var rows = 0
    var bytes = 0
    index.forEach(range, at: nil) { found in
      withRow(at: found.state.modified) { bytes += $0.count }
      rows += 1
      return rows < limit && bytes <= bound
    }
    return bytes
  }

  private struct ComparedKeys {
    var all = 0
    var dearest = 0
  }

  private func count(_ request: TxnRequest, into keys: inout ComparedKeys) {
    for compare in request.compare where !compare.rangeEnd.isEmpty {
      let cost = index.countLive(KeyRange(compare.key, compare.rangeEnd)) * compare.costPerKey
      keys.all += cost
      keys.dearest = max(keys.dearest, cost)
    }
    for operation in [request.success, request.failure].joined() {
      if keys.all - keys.dearest > Limits.Txn.comparedKeysAtWorst { return }
      if case .requestTxn(let inner)? = operation.request { count(inner, into: &keys) }
    }
  }

  // MARK: Rows

  /// Rows that the ranges of a transaction read, and previous rows that it returns, in the larger branch.
  private func replyRows(_ request: TxnRequest) -> Int {
    max(replyRows(request.success), replyRows(request.failure))
  }

  private func replyRows(_ operations: [RequestOp]) -> Int {
    var rows = 0
    for operation in operations where rows <= Limits.Txn.rangeRows {
      switch operation.request {
      case .requestRange(let range)?: rows += replyRows(range)
      case .requestTxn(let txn)?: rows += replyRows(txn)
      case .requestPut(let put)?: rows += put.prevKv ? 1 : 0
      case .requestDeleteRange(let delete)?:
        rows += delete.prevKv ? index.countLive(KeyRange(delete.key, delete.rangeEnd)) : 0
      case nil: break
      }
    }
    return rows
  }

  private func replyRows(_ request: RangeRequest) -> Int {
    let range = KeyRange(request.key, request.rangeEnd)
    if range.isSingle { return 1 }
    let count = index.countLive(range)
    // At a past revision keys are counted one by one, which costs a small part of reading their rows.
    if request.countOnly { return 1 + (request.revision > 0 ? count / 16 : 0) }
    return request.limit > 0 && request.isPlain ? min(count, Int(clamping: request.limit)) : count
  }
}

extension RPCStatus {
  package static let replyTooLarge = RPCStatus(
    .resourceExhausted, "etcdserver: the reply would have more than \(Limits.Txn.replyBytes) bytes")
  /// Keys changed after the request was checked.
  package static let appliedReplyTooLarge = RPCStatus(
    .resourceExhausted,
    "etcdserver: the request was applied, but its reply would have more than \(Limits.Txn.replyBytes) bytes")
}
