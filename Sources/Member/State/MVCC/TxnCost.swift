import EtcdBase
import EtcdWire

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
    let rows = replyRows(request, limit: Limits.Txn.rangeRows)
    if rows > Limits.Txn.rangeRows { throw .requestTooLarge }
    // No row is larger than a request. With few rows, as nearly always, the sizes need not be read.
    if rows <= Limits.Txn.replyBytes / max(1, requestBytes) { return }
    var left = Limits.Txn.replyBytes
    try walk(request, chosenBranch(of: request)) { (operation: RequestOp, _) throws(RPCStatus) in
      switch operation.request {
      case .requestRange(let range)? where !range.countOnly && (!range.keysOnly || range.sortTarget == .value):
        left -= rowBytes(range, below: left)
      // A value that is kept is copied like one that is returned.
      case .requestPut(let put)? where put.prevKv || put.ignoreValue:
        left -= rowBytes(RangeRequest(key: put.key), below: left)
        if left < 0, !put.prevKv { throw .requestTooLarge }
      case .requestDeleteRange(let delete)? where delete.prevKv:
        left -= rowBytes(RangeRequest(key: delete.key, rangeEnd: delete.rangeEnd), below: left)
      default: break
      }
      if left < 0 { throw .replyTooLarge }
    }
  }

  /// True if a `TxnComputation` should run this read-only transaction.
  package func isLarge(_ request: TxnRequest) -> Bool {
    replyRows(request, limit: sliceRows) > sliceRows
  }

  /// Bytes of the rows that a range returns or sorts by, counted until they exceed `bound`.
  func rowBytes(_ request: RangeRequest, below bound: Int) -> Int {
    let limit: Int = request.sortTarget == .value ? request.sortedLimit : request.pageLimit
    var rows = 0
    var bytes = 0
    index.forEach(KeyRange(request.key, request.rangeEnd), at: try? revisionToRead(request.revision)) { found in
      guard request.passes(found.state) else { return true }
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
      let range = KeyRange(compare.key, compare.rangeEnd)
      // At a past revision, deleted keys are visited too.
      let visited: Int =
        pastVisibleRevision == nil
        ? index.countLive(range) : index.countRecords(range, until: Limits.Txn.comparedKeysAtWorst + 1)
      let cost = visited * compare.costPerKey
      keys.all += cost
      keys.dearest = max(keys.dearest, cost)
    }
    for operation in [request.success, request.failure].joined() {
      if keys.all - keys.dearest > Limits.Txn.comparedKeysAtWorst { return }
      if case .requestTxn(let inner)? = operation.request { count(inner, into: &keys) }
    }
  }

  // MARK: Rows

  /// Rows that the ranges of a transaction read, and previous rows that it returns, in the larger branch. Counting ends above `limit`.
  func replyRows(_ request: TxnRequest, limit: Int) -> Int {
    max(replyRows(request.success, limit: limit), replyRows(request.failure, limit: limit))
  }

  private func replyRows(_ operations: [RequestOp], limit: Int) -> Int {
    var rows = 0
    for operation in operations where rows <= limit {
      switch operation.request {
      case .requestRange(let range)?: rows += replyRows(range, limit: limit - rows)
      case .requestTxn(let txn)?: rows += replyRows(txn, limit: limit - rows)
      case .requestPut(let put)?: rows += put.prevKv || put.ignoreValue ? 1 : 0
      case .requestDeleteRange(let delete)?:
        rows += delete.prevKv ? index.countLive(KeyRange(delete.key, delete.rangeEnd)) : 0
      case nil: break
      }
    }
    return rows
  }

  private func replyRows(_ request: RangeRequest, limit: Int) -> Int {
    let range = KeyRange(request.key, request.rangeEnd)
    if range.isSingle { return 1 }
    let wanted: Int = request.countOnly ? 1 : request.isPlain ? request.pageLimit : .max
    let revision: Int64 = request.revision > 0 ? request.revision : pastVisibleRevision ?? 0
    guard revision >= max(1, compactRevision) else { return min(index.countLive(range), wanted) }
    // At a past revision all keys of the range are visited, deleted ones too. The current one may be past when the range is read.
    let keysPerRow: Int = Limits.Txn.visitedKeysPerRow
    let visits: Int = index.countRecords(range, until: (limit + 1) * keysPerRow) / keysPerRow
    if visits > limit { return visits }
    var rows: Int = 0
    index.forEach(range, at: revision) { _ in
      rows += 1
      return rows < wanted && rows <= limit
    }
    return visits + rows
  }
}

extension RPCStatus {
  package static let replyTooLarge = RPCStatus(
    .resourceExhausted, "etcdserver: the reply would have more than \(Limits.Txn.replyBytes) bytes")
}
