import EtcdBase
import EtcdPolicy
import EtcdWire

/// The keys of the leasing protocol. A *leasing key* is `prefix` and the owned key. Its value is empty, and its lease is the owner's.
///
/// A client that wants to write the owned key puts `REVOKE` into the leasing key and waits until that is deleted. As etcd 3.4:
/// clientv3/leasing, which may use the same cluster.
struct LeasingKeys: Sendable {
  static let revoke = "REVOKE".bytes
  /// With the namespace in front. As at Go's proxy, the leasing key of `NAMESPACE KEY` is `NAMESPACE PREFIX KEY`.
  let prefix: Bytes
  private let namespace: Namespace

  init(prefix: Bytes, within namespace: Namespace = Namespace([])) {
    (self.prefix, self.namespace) = (namespace.into(prefix), namespace)
  }

  func of(_ key: Key) -> Bytes { prefix + key.bytes.dropFirst(namespace.prefix.count) }

  /// The leasing keys of a range. Go's client finds none for a range without an end.
  func of(_ range: KeyRange) -> KeyRange {
    let endsInside = range.isSingle || range.rangeEnd.starts(with: namespace.prefix)
    return Namespace(prefix).into(
      KeyRange(namespace.out(range.key), endsInside ? namespace.out(range.rangeEnd) : RangeEnd.open))
  }

  /// All leasing keys.
  var all: KeyRange { KeyRange(prefix, RangeEnd.ofPrefix(prefix)) }

  /// The key that a leasing key stands for.
  func owned(by leasingKey: Bytes) -> Key? {
    isOne(leasingKey) ? Key(namespace.prefix + leasingKey.dropFirst(prefix.count)) : nil
  }

  func isOne(_ key: Bytes) -> Bool { key.starts(with: prefix) }

  // MARK: Requests of the protocol

  private func born(_ key: Key, _ result: Compare.CompareResult, _ revision: Int64) -> Compare {
    Compare(result: result, target: .create, key: of(key), targetUnion: .createRevision(revision))
  }

  /// Reads a key and acquires it if it has no owner. A key with a lease is not acquired: the end of the lease would change it without the
  /// owner's knowledge.
  func acquisition(of key: Key, lease: Int64) -> TxnRequest {
    let read = RequestOp(request: .requestRange(RangeRequest(key: key.bytes)))
    return TxnRequest(
      compare: [
        born(key, .equal, 0), Compare(result: .equal, target: .lease, key: key.bytes, targetUnion: .lease(0)),
      ],
      success: [read, RequestOp(request: .requestPut(PutRequest(key: of(key), lease: lease)))],
      failure: [read, RequestOp(request: .requestRange(RangeRequest(key: of(key))))])
  }

  /// Gives keys back, by deleting the leasing keys that were created at these revisions.
  func returning(_ keys: [(key: Key, born: Int64)]) -> TxnRequest {
    let gone = keys.map { key, born in
      TxnRequest(
        compare: [self.born(key, .equal, born)],
        success: [RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: of(key))))])
    }
    return TxnRequest(success: gone.map { RequestOp(request: .requestTxn($0)) })
  }

  /// Asks the owner of a key to give it back. Does nothing if it has none.
  func revocation(of key: Key) -> RequestOp {
    let put: PutRequest = PutRequest(key: of(key), value: Self.revoke, ignoreLease: true)
    let txn: TxnRequest = TxnRequest(
      compare: [born(key, .greater, 0)], success: [RequestOp(request: .requestPut(put))])
    return RequestOp(request: .requestTxn(txn))
  }

  /// Holds while no other proxy owns the key.
  func isNotForeign(_ key: Key, _ standing: LeasingTable.Standing) -> Compare {
    switch standing {
    case .owned(let born): self.born(key, .equal, born)
    case .returning(let born): self.born(key, .less, born &+ 1)
    case .free: self.born(key, .less, 1)
    }
  }

  /// Holds while none of these leasing keys was created after `revision`.
  static func areOld(_ leasingKeys: KeyRange, since revision: Int64) -> Compare {
    Compare(
      result: .less, target: .create, key: leasingKeys.key, targetUnion: .createRevision(revision &+ 1),
      rangeEnd: leasingKeys.rangeEnd)
  }
}
