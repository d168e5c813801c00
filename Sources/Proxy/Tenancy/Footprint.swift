import EtcdBase
import EtcdWire

/// What a write can add to the store.
///
/// Deleting or shrinking one key does not pay for the growth of another: concurrent transactions could all claim the same saving.
enum Footprint {
  case put(key: Bytes, valueBytes: Int)
  /// A put with `ignore_value`. It stores the current value again, without sending it.
  case rewrite(key: Bytes)
  /// A lease, or a key whose name the member chooses.
  case fixed(Amount)
  case txn(success: [Footprint], failure: [Footprint])

  init(_ put: PutRequest) {
    self = put.ignoreValue ? .rewrite(key: put.key) : .put(key: put.key, valueBytes: put.value.count)
  }

  init(_ txn: TxnRequest) {
    func footprint(_ operation: RequestOp) -> Footprint? {
      switch operation.request {
      case .requestPut(let put)?: Footprint(put)
      case .requestTxn(let inner)?: Footprint(inner)
      case .requestRange?, .requestDeleteRange?, nil: nil
      }
    }
    self = .txn(success: txn.success.compactMap(footprint), failure: txn.failure.compactMap(footprint))
  }

  /// The key with which a client waits for a lock or an election: the name, a slash and the lease ID in hexadecimal.
  init(waitingFor name: Bytes, lease: Int64, valueBytes: Int) {
    self =
      lease == 0
      ? .fixed(Amount(bytes: name.count + 17 + valueBytes, keys: 1, leases: 1))
      : .put(key: name + "/\(String(lease, radix: 16))".bytes, valueBytes: valueBytes)
  }

  var keys: [Bytes] {
    switch self {
    case .put(let key, _), .rewrite(let key): [key]
    case .fixed: []
    case .txn(let success, let failure): (success + failure).flatMap(\.keys)
    }
  }

  /// Whether `storedBytes` needs the sizes of the current values.
  var rewritesValues: Bool {
    switch self {
    case .rewrite: true
    case .put, .fixed: false
    case .txn(let success, let failure):
      success.contains(where: \.rewritesValues) || failure.contains(where: \.rewritesValues)
    }
  }

  /// The size of the new revisions in the worst case. A key counts twice to pay for its tombstone, because deletions never wait.
  func storedBytes(valueSizes: [Key: Int] = [:]) -> Int {
    func sum(_ branch: [Footprint]) -> Int { branch.reduce(0) { $0 + $1.storedBytes(valueSizes: valueSizes) } }
    return switch self {
    case .put(let key, let valueBytes): Limits.Scheduling.revisionBytes + 2 * key.count + valueBytes
    case .rewrite(let key): Footprint.put(key: key, valueBytes: valueSizes[Key(key)] ?? 0).storedBytes()
    case .fixed(let amount): Limits.Scheduling.revisionBytes + amount.bytes
    case .txn(let success, let failure): max(sum(success), sum(failure))
    }
  }

  /// The growth in the worst case. Keys that are missing in `valueSizes` count as new.
  func growth(valueSizes: [Key: Int] = [:]) -> Amount {
    switch self {
    case .fixed(let amount): return amount
    case .rewrite: return Amount()
    case .put(let key, let valueBytes):
      return valueSizes[Key(key)].map { Amount(bytes: max(0, valueBytes - $0)) }
        ?? Amount(bytes: key.count + valueBytes, keys: 1)
    case .txn(let success, let failure):
      func sum(_ branch: [Footprint]) -> Amount {
        branch.reduce(into: Amount()) { $0 += $1.growth(valueSizes: valueSizes) }
      }
      let (one, other) = (sum(success), sum(failure))
      return Amount(bytes: max(one.bytes, other.bytes), keys: max(one.keys, other.keys))
    }
  }
}
