import EtcdBase
import EtcdWire

/// Draws ranges, puts, deletions and transactions of every shape.
struct RandomRequests {
  /// The leases that puts may attach keys to.
  var leases: [Int64] = []

  func any() -> TxnRequest {
    if world.plan.hasChurn, chance.oneIn(2) { return churn() }
    return switch chance.below(100) {
    case ..<40: TxnRequest(only: .requestPut(put()))
    case ..<80: read()
    case ..<86: TxnRequest(only: .requestDeleteRange(deletion()))
    case ..<89:
      // A lagging member does not have this revision yet.
      TxnRequest(
        success: [
          .requestRange(RangeRequest(key: Keys.random(), revision: truth.state.revision)), .requestPut(put()),
        ].map { RequestOp(request: $0) })
    default: transaction(depth: 0, avoiding: [])
    }
  }

  func read() -> TxnRequest {
    if chance.oneIn(20) { return TxnRequest(compare: [comparison()]) }
    let isSerializable = chance.oneIn(4)
    guard chance.oneIn(4) else { return TxnRequest(only: .requestRange(range(isSerializable: isSerializable))) }
    func ranges() -> [RequestOp] {
      (0..<chance.below(3)).map { _ in RequestOp(request: .requestRange(range(isSerializable: isSerializable)))
      }
    }
    return TxnRequest(compare: [comparison()], success: ranges(), failure: ranges())
  }

  private func churn() -> TxnRequest {
    guard truth.state.pair(Keys.key(0)) == nil else {
      return TxnRequest(
        only: .requestDeleteRange(DeleteRangeRequest(key: Keys.all.start, rangeEnd: Keys.all.end)))
    }
    let puts = (0..<world.plan.keyCount).map { PutRequest(key: Keys.key($0), value: Values.next()) }
    return TxnRequest(success: puts.map { RequestOp(request: .requestPut($0)) })
  }

  /// No cache of a proxy answers it, so its age shows that of a mirror.
  func serializableTransaction() -> TxnRequest {
    let ranges = [RequestOp(request: .requestRange(range(isSerializable: true, mayBePast: false)))]
    return TxnRequest(compare: [comparison()], success: ranges, failure: ranges)
  }

  /// Mostly the newest revision, which is the one that a lagging member does not have yet.
  private func revision() -> Int64 {
    max(1, truth.state.revision - Int64(chance.among(0, 0, -1, chance.below(40))))
  }

  private func put() -> PutRequest {
    var put = PutRequest(key: Keys.random(), value: Values.next(), prevKv: chance.oneIn(4))
    switch chance.below(24) {
    case 0:
      put.ignoreValue = true
      put.value = []
    case 1: put.ignoreLease = true
    case ..<8: put.lease = chance.pick(leases) ?? 0
    default: break
    }
    return put
  }

  private func range(isSerializable: Bool, mayBePast: Bool = true) -> RangeRequest {
    var range = RangeRequest(
      key: Keys.random(), serializable: isSerializable, keysOnly: chance.oneIn(8), countOnly: chance.oneIn(12))
    if mayBePast, chance.oneIn(5) { range.revision = revision() }
    guard chance.oneIn(3) else { return range }
    (range.key, range.rangeEnd) = chance.oneIn(4) ? (Keys.all.start, Keys.key(5)) : Keys.all
    if chance.oneIn(4) { range.limit = Int64(1 + chance.below(4)) }
    if chance.oneIn(4) {
      range.sortOrder = chance.among(.ascend, .descend)
      range.sortTarget = chance.among(.key, .version, .create, .mod, .value)
    }
    switch chance.below(16) {
    case 0: range.minModRevision = revision()
    case 1: range.maxModRevision = revision()
    case 2: range.minCreateRevision = revision()
    case 3: range.maxCreateRevision = revision()
    default: break
    }
    return range
  }

  private func deletion() -> DeleteRangeRequest {
    DeleteRangeRequest(
      key: Keys.random(), rangeEnd: chance.oneIn(2) ? Keys.all.end : [], prevKv: chance.oneIn(3))
  }

  /// Compares with the present state, so that both branches are taken.
  private func comparison() -> Compare {
    let key = Keys.random()
    let pair = truth.state.pair(key) ?? KeyValue()
    let (target, union): (Compare.CompareTarget, Compare.TargetUnion) = chance.among(
      (.mod, .modRevision(pair.modRevision)), (.version, .version(pair.version)),
      (.create, .createRevision(pair.createRevision)),
      (.value, .value(pair.value)), (.lease, .lease(pair.lease)))
    return Compare(
      result: chance.among(.equal, .equal, .greater, .less, .notEqual), target: target, key: key,
      targetUnion: union,
      rangeEnd: chance.oneIn(8) ? Keys.all.end : [])
  }

  private func transaction(depth: Int, avoiding written: Set<Bytes>) -> TxnRequest {
    TxnRequest(
      compare: (0..<chance.below(3)).map { _ in comparison() },
      success: operations(depth: depth, avoiding: written),
      failure: operations(depth: depth, avoiding: written))
  }

  /// A branch must not write a key twice.
  private func operations(depth: Int, avoiding written: Set<Bytes>) -> [RequestOp] {
    var written = written
    return (0..<chance.below(4)).compactMap { _ in
      let request: RequestOp.Request =
        switch chance.below(depth < 2 ? 5 : 4) {
        case 0, 1:
          .requestPut(
            PutRequest(
              key: Keys.random(), value: Values.next(), lease: chance.oneIn(8) ? chance.pick(leases) ?? 0 : 0,
              prevKv: chance.oneIn(4)))
        case 2: .requestDeleteRange(DeleteRangeRequest(key: Keys.random(), prevKv: chance.oneIn(4)))
        case 3: .requestRange(range(isSerializable: false, mayBePast: false))
        default: .requestTxn(transaction(depth: depth + 1, avoiding: written))
        }
      let keys = TxnRequest(only: request).leaves.compactMap { leaf -> Bytes? in
        if case .requestPut(let put) = leaf {
          put.key
        } else if case .requestDeleteRange(let delete) = leaf {
          delete.key
        } else {
          nil
        }
      }
      guard written.isDisjoint(with: keys) else { return nil }
      written.formUnion(keys)
      return RequestOp(request: request)
    }
  }
}
