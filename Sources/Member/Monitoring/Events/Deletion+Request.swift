import EtcdBase
import EtcdDiagnosis
import EtcdWire

extension ClusterEvent.Deletion {
  /// The deletion that a request has caused, and a sentence about it.
  static func describe(_ body: InternalRaftRequest.Body, keys: Int64, revision: Int64) -> (Self, String) {
    var deletion: Self = Self()
    (deletion.keys, deletion.revision) = (keys, revision)
    var which: String = ""
    switch body {
    case .leaseRevoke(let revoke): which = " of the lease " + String(UInt64(bitPattern: revoke.id), radix: 16)
    case .deleteRange(let delete): deletion.cover([delete])
    case .txn(let txn): deletion.cover(deletes(in: txn))
    default: break
    }
    if let prefix: Bytes = deletion.prefix {
      which = " with the prefix " + goQuoted(prefix)
    } else if !deletion.key.isEmpty {
      let end: String = deletion.rangeEnd == RangeEnd.open ? "on" : "up to " + goQuoted(deletion.rangeEnd)
      which = " from \(goQuoted(deletion.key)) \(end)"
    }
    return (deletion, "\(keys) keys\(which) were deleted at revision \(revision)")
  }

  /// Of both branches: only the member that replies knows which one was taken.
  private static func deletes(in txn: TxnRequest) -> [DeleteRangeRequest] {
    (txn.success + txn.failure).flatMap { operation -> [DeleteRangeRequest] in
      switch operation.request {
      case .requestDeleteRange(let delete): [delete]
      case .requestTxn(let inner): deletes(in: inner)
      default: []
      }
    }
  }

  /// Takes the range of a single request. For several, it takes the longest prefix that covers them all.
  private mutating func cover(_ deletes: [DeleteRangeRequest]) {
    guard let first: DeleteRangeRequest = deletes.first else { return }
    var range: (key: Bytes, end: Bytes) = (first.key, first.rangeEnd)
    if deletes.contains(where: { $0.key != range.key || $0.rangeEnd != range.end }) {
      var prefix: Bytes = first.key
      for delete in deletes {
        let isWithinKey: Bool = delete.rangeEnd.isEmpty || delete.rangeEnd == RangeEnd.ofPrefix(delete.key)
        for bound in isWithinKey ? [delete.key] : [delete.key, delete.rangeEnd] {
          prefix = zip(prefix, bound).prefix { $0 == $1 }.map(\.0)
        }
      }
      range = RangeEnd.range(ofPrefix: prefix)
    }
    if max(range.key.count, range.end.count) <= Limits.Events.keyBytes { (key, rangeEnd) = range }
  }
}
