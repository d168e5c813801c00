import EtcdBase
import EtcdWatchers
import EtcdWire

// Transactions. Comparisons choose a branch, recursively and before anything is written. Then everything that could
// fail is checked on the chosen branches. Then the operations run in order and see the results of earlier ones. As
// etcd 3.4: etcdserver/apply.go, Txn.

/// Rules for running a transaction.
package struct TxnRules: Equatable, Sendable {
  /// Ranges on the top level are not checked before writing and cannot stop the writes. Members of 3.1 to 3.6 do this
  /// if they did not propose the transaction (issue 18667). In a cluster with such members, ours must do the same.
  /// Without them, all members check, and a failing range fails the whole transaction.
  package var skipsTopLevelRanges: Bool
  /// True if a caller waits for the reply. Otherwise ranges are not read and their replies stay empty.
  package var needsReply: Bool
  /// Bytes of keys and values that the reply may hold. Further ones are not read. The writes do not depend on it.
  package var replyBytes: Int

  package init(
    skipsTopLevelRanges: Bool, needsReply: Bool, replyBytes: Int = Limits.Txn.replyBytes
  ) {
    self.skipsTopLevelRanges = skipsTopLevelRanges
    self.needsReply = needsReply
    self.replyBytes = replyBytes
  }
}

/// The result of a transaction.
package struct TxnResult: Sendable {
  /// Headers have the revision only.
  package var response: TxnResponse
  /// Set if the writes were made but the reply could not be: a range failed that could not be checked before (see
  /// `TxnRules`), or there were too many bytes.
  package var rangeError: RPCStatus?
}

extension TxnRequest {
  /// True if no branch, however nested, can write. As etcd 3.4: etcdserver/v3_server.go, isTxnReadonly.
  package var isReadOnly: Bool { success.allSatisfy(\.isReadOnly) && failure.allSatisfy(\.isReadOnly) }

  /// True if a range in any branch asks for a revision. No other range can fail.
  fileprivate var namesRevision: Bool {
    success.contains(where: \.namesRevision) || failure.contains(where: \.namesRevision)
  }

  /// True if every operation is a range that may be served locally. As etcd 3.4: etcdserver/v3_server.go,
  /// isTxnSerializable, except for a transaction that only compares: its client has not asked for stale data.
  package var isSerializable: Bool {
    if success.isEmpty, failure.isEmpty { return false }
    return (success + failure).allSatisfy {
      guard case .requestRange(let range) = $0.request else { return false }
      return range.serializable
    }
  }
}

extension RequestOp {
  fileprivate var namesRevision: Bool {
    switch request {
    case .requestRange(let range): range.revision != 0
    case .requestTxn(let txn): txn.namesRevision
    case .requestPut, .requestDeleteRange, nil: false
    }
  }

  fileprivate var isReadOnly: Bool {
    switch request {
    case .requestRange, nil: true
    case .requestPut, .requestDeleteRange: false
    case .requestTxn(let txn): txn.isReadOnly
    }
  }
}

/// The branches that the comparisons chose.
struct ChosenBranch {
  var succeeded: Bool
  /// One for each nested transaction of the branch, in order.
  var nested: [ChosenBranch]
}

extension Store {
  /// Runs a transaction. If it throws, nothing has changed.
  package func txn(_ request: TxnRequest, rules: TxnRules, into changes: inout [Change]) throws(RPCStatus)
    -> TxnResult
  {
    let before: Int = damagedReads
    let branch = chosenBranch(of: request)
    try requireIntactReads(since: before)
    try check(request, branch, skipsRanges: rules.skipsTopLevelRanges)
    var run = TxnRun(rules: rules)
    var response = perform(request, branch, &run, into: &changes)
    response.header = ResponseHeader(revision: readRevision)
    endTxn()
    return TxnResult(response: response, rangeError: run.rangeError)
  }

  /// Checks the ranges before a transaction is proposed. Only some members of a mixed cluster would notice a failing
  /// range, so it must never get into the log, not even in a cluster of one: Go members may join later and replay it.
  ///
  /// - Parameter checksPuts: report the errors of puts first, as applying does. Only a member that is alone can do that. In a
  ///   larger cluster, a lease may have been granted a moment ago and be unknown here.
  package func checkRanges(of request: TxnRequest, checksPuts: Bool = false) throws(RPCStatus) {
    guard request.namesRevision else { return }
    let branch: ChosenBranch = chosenBranch(of: request)
    try checksPuts ? check(request, branch, skipsRanges: false) : checkRanges(of: request, branch)
  }

  func checkRanges(of request: TxnRequest, _ branch: ChosenBranch) throws(RPCStatus) {
    try walk(request, branch) { (operation: RequestOp, _) throws(RPCStatus) in
      if case .requestRange(let range) = operation.request { try checkRange(range) }
    }
  }

  private func check(_ request: TxnRequest, _ branch: ChosenBranch, skipsRanges: Bool) throws(RPCStatus) {
    // The errors of puts come first.
    var ranges: [RangeRequest] = []
    try walk(request, branch) { (operation: RequestOp, depth: Int) throws(RPCStatus) in
      switch operation.request {
      case .requestPut(let put): try checkPutInTxn(put)
      case .requestRange(let range) where range.revision != 0 && (depth > 0 || !skipsRanges):
        ranges.append(range)
      default: break
      }
    }
    for range in ranges { try checkRange(range) }
  }

  /// Visits the chosen operations that are not transactions themselves, in order.
  func walk(
    _ request: TxnRequest, _ branch: ChosenBranch, depth: Int = 0,
    _ visit: (RequestOp, Int) throws(RPCStatus) -> Void
  ) throws(RPCStatus) {
    var nested = branch.nested[...]
    for operation in branch.succeeded ? request.success : request.failure {
      if case .requestTxn(let inner) = operation.request, let innerBranch = nested.popFirst() {
        try walk(inner, innerBranch, depth: depth + 1, visit)
      } else {
        try visit(operation, depth)
      }
    }
  }

  /// As etcd 3.4: checkRequestPut. Outside transactions, the two checks come in the other order.
  private func checkPutInTxn(_ request: PutRequest) throws(RPCStatus) {
    if request.ignoreValue || request.ignoreLease { try checkKeptRow(request.key) }
    if request.lease != 0, !leases.exists(LeaseID(request.lease)) { throw .leaseNotFound }
  }

  /// As etcd 3.4: checkRequestRange.
  private func checkRange(_ request: RangeRequest) throws(RPCStatus) {
    if request.revision == 0 { return }
    if request.revision > visibleRevision { throw .futureRevision }
    if request.revision < compactRevision { throw .compacted }
  }
}

// MARK: - Comparing

extension Store {
  func chosenBranch(of request: TxnRequest) -> ChosenBranch {
    var budget = Int.max
    return chosenBranch(of: request, &budget)
  }

  /// The same within a budget, which is below zero afterwards if it was too small. See `Compare.costPerKey`.
  func chosenBranch(of request: TxnRequest, _ budget: inout Int) -> ChosenBranch {
    var succeeded = true
    for compare in request.compare where succeeded { succeeded = holds(compare, &budget) }
    var nested: [ChosenBranch] = []
    for operation in succeeded ? request.success : request.failure where budget >= 0 {
      if case .requestTxn(let inner) = operation.request { nested.append(chosenBranch(of: inner, &budget)) }
    }
    return ChosenBranch(succeeded: succeeded, nested: nested)
  }

  /// True if the comparison holds for every key of the range. A range without keys is compared as one key with zeros.
  /// A comparison with the value of a missing key fails.
  private func holds(_ compare: Compare, _ budget: inout Int) -> Bool {
    var isEmpty = true
    var holds = true
    let cost = compare.costPerKey
    var left = budget
    counters.ranges += 1
    let past: Int64? = pastVisibleRevision
    index.forEach(KeyRange(compare.key, compare.rangeEnd), at: past) { found in
      isEmpty = false
      left -= cost
      holds = left >= 0 && self.holds(compare, found.state, mayBeLeased: found.isLeased || past != nil)
      return holds
    }
    budget = left
    if !isEmpty { return holds }
    if compare.target == .value { return false }
    return Self.holds(compare.result, Self.order(0, compare.number))
  }

  private func holds(_ compare: Compare, _ state: KeyState, mayBeLeased: Bool) -> Bool {
    let order: Int
    switch compare.target {
    case .version: order = Self.order(state.version, compare.number)
    case .create: order = Self.order(state.created, compare.number)
    case .mod: order = Self.order(state.modified.main, compare.number)
    case .value: order = valueOrder(state.modified, compare.bytes)
    case .lease: order = Self.order(mayBeLeased ? lease(at: state.modified).rawValue : 0, compare.number)
    case .unrecognized: order = 0
    }
    return Self.holds(compare.result, order)
  }

  private func valueOrder(_ revision: Revision, _ other: Bytes) -> Int {
    var order = 0
    withRow(at: revision) { record in
      order = other.withUnsafeBytes { compareBytes(StoredRecord(record).value, $0) }
    }
    return order
  }

  func lease(at revision: Revision) -> LeaseID {
    var lease: LeaseID = .none
    withRow(at: revision) { lease = StoredRecord($0).lease }
    return lease
  }

  private static func order(_ a: Int64, _ b: Int64) -> Int { a == b ? 0 : a < b ? -1 : 1 }

  private static func holds(_ result: Compare.CompareResult, _ order: Int) -> Bool {
    switch result {
    case .equal: order == 0
    case .notEqual: order != 0
    case .greater: order > 0
    case .less: order < 0
    case .unrecognized: true
    }
  }
}

extension Compare {
  /// The number to compare with. 0 if the union does not match the target.
  fileprivate var number: Int64 {
    switch (target, targetUnion) {
    case (.version, .version(let number)), (.create, .createRevision(let number)),
      (.mod, .modRevision(let number)), (.lease, .lease(let number)):
      number
    default: 0
    }
  }

  fileprivate var bytes: Bytes {
    if case .value(let bytes) = targetUnion { return bytes }
    return []
  }

  /// Cost of comparing one key: 1 if the index is enough, some 20 ns. Otherwise a row must be found, and its value
  /// compared.
  var costPerKey: Int {
    switch target {
    case .value: 16 + bytes.count / 512
    case .lease: 16
    default: 1
    }
  }
}

// MARK: - Performing

private struct TxnRun {
  var rules: TxnRules
  var rangeError: RPCStatus?
  /// Bytes that the reply may still use.
  var replyBytes: Int

  init(rules: TxnRules) {
    self.rules = rules
    replyBytes = rules.replyBytes
  }

  var wantsReply: Bool { rules.needsReply && rangeError == nil }

  mutating func note(bytes: Int) {
    replyBytes -= bytes
    if replyBytes < 0 { rangeError = rangeError ?? .replyTooLarge }
  }
}

extension Store {
  private func perform(
    _ request: TxnRequest, _ branch: ChosenBranch, _ run: inout TxnRun, into changes: inout [Change]
  ) -> TxnResponse {
    var nested = branch.nested[...]
    var responses: [ResponseOp] = []
    let operations = branch.succeeded ? request.success : request.failure
    responses.reserveCapacity(operations.count)
    for operation in operations {
      var response = ResponseOp()
      switch operation.request {
      case .requestRange(let range): response.response = .responseRange(performRange(range, &run))
      case .requestPut(let put): response.response = .responsePut(performPut(put, &run, into: &changes))
      case .requestDeleteRange(let delete):
        response.response = .responseDeleteRange(performDelete(delete, &run, into: &changes))
      case .requestTxn(let inner):
        guard let innerBranch = nested.popFirst() else { broken("a nested transaction without its branch") }
        var answer = perform(inner, innerBranch, &run, into: &changes)
        answer.header = ResponseHeader()
        response.response = .responseTxn(answer)
      case nil: break
      }
      responses.append(response)
    }
    return TxnResponse(succeeded: branch.succeeded, responses: responses)
  }

  private func performRange(_ request: RangeRequest, _ run: inout TxnRun) -> RangeResponse {
    guard run.wantsReply else { return RangeResponse() }
    do throws(RPCStatus) {
      return try range(request, bytes: &run.replyBytes)
    } catch {
      run.rangeError = run.rangeError ?? error
      return RangeResponse()
    }
  }

  private func performPut(
    _ request: PutRequest, _ run: inout TxnRun, into changes: inout [Change]
  ) -> PutResponse {
    var previous = putInTxn(request, into: &changes)
    run.note(bytes: previous?.count ?? 0)
    if !run.wantsReply { previous = nil }
    return PutResponse(
      header: ResponseHeader(revision: readRevision),
      prevKv: previous.map { $0.withUnsafeBytes { StoredRecord($0).decoded } })
  }

  private func performDelete(
    _ request: DeleteRangeRequest, _ run: inout TxnRun, into changes: inout [Change]
  ) -> DeleteRangeResponse {
    let result = deleteInTxn(request, previousBytes: run.wantsReply ? run.replyBytes : 0, into: &changes)
    run.note(bytes: result.previousBytes)
    return DeleteRangeResponse(
      header: ResponseHeader(revision: result.revision), deleted: result.deleted,
      prevKvs: result.previous.map { $0.withUnsafeBytes { StoredRecord($0).decoded } })
  }
}
