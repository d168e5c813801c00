import EtcdBase
import EtcdWire

/// The limit on the size of the store, and the cost of requests.
///
/// As etcd 3.4: etcdserver/quota.go. Puts in nested transactions count too, as fixed in 3.5.33. The caller passes the
/// size. If a request exceeds the quota, the member raises the NOSPACE alarm.
package struct Quota: Sendable {
  /// Nil if there is no quota.
  package let limitBytes: Int64?

  package init(quotaBackendBytes: Int64) { limitBytes = backendQuota(given: quotaBackendBytes) }

  /// True if a request of this cost fits. Requests without a cost always fit: deletes and compactions must pass.
  package func admits(cost: Int, sizeBytes: Int64) -> Bool {
    guard let limitBytes, cost > 0 else { return true }
    return sizeBytes + Int64(cost) < limitBytes
  }

  /// The cost of a request of any kind.
  package static func cost(_ body: InternalRaftRequest.Body) -> Int {
    switch body {
    case .put(let put): cost(put)
    case .txn(let txn): cost(txn)
    case .leaseGrant: leaseCost
    default: 0
    }
  }

  /// True for a transaction whose puts are all in nested ones. Go etcd 3.4 applies it during the NOSPACE alarm, and so do later
  /// releases that lack the fix of 3.5.33.
  package static func hasOnlyNestedPuts(_ body: InternalRaftRequest.Body) -> Bool {
    guard case .txn(let txn) = body else { return false }
    let hasOwnPut: Bool = [txn.success, txn.failure].joined().contains {
      if case .requestPut? = $0.request { true } else { false }
    }
    return !hasOwnPut && cost(txn) > 0
  }

  /// True if operators should be warned before writes are refused.
  package func isNearlyFull(sizeBytes: Int64) -> Bool {
    guard let limitBytes else { return false }
    return sizeBytes >= limitBytes / 100 * Limits.Store.quotaWarningPercent
  }

  /// True if the NOSPACE alarm may be cleared: the size is far enough below the quota that the alarm does not return
  /// at once.
  package func hasSpaceAgain(sizeBytes: Int64) -> Bool {
    guard let limitBytes else { return true }
    return sizeBytes < limitBytes / 100 * Limits.Store.quotaAlarmEndPercent
  }

  package static let leaseCost = 64
  private static let pairOverhead = 256

  package static func cost(_ put: PutRequest) -> Int { pairOverhead + put.key.count + put.value.count }

  /// The larger cost of the two branches.
  package static func cost(_ txn: TxnRequest) -> Int { max(cost(txn.success), cost(txn.failure)) }

  private static func cost(_ operations: [RequestOp]) -> Int {
    operations.reduce(0) { sum, operation in
      switch operation.request {
      case .requestPut(let put)?: sum + cost(put)
      case .requestTxn(let txn)?: sum + cost(txn)
      case .requestRange?, .requestDeleteRange?, nil: sum
      }
    }
  }
}
