import EtcdBase
import EtcdWire

/// The reference model: all that the cluster stores after one entry of its log. It shares only the message types with the servers.
struct State {
  struct Lease: Equatable {
    let ttl: Int64
    /// The index of its grant, which tells leases with the same ID apart.
    let grantIndex: Int
    var hasCheckpoint: Bool = false
  }

  /// An error that follows from the state, with the text that clients get.
  enum Refusal: String, Error {
    case compacted = "etcdserver: mvcc: required revision has been compacted"
    case futureRevision = "etcdserver: mvcc: required revision is a future revision"
    case keyNotFound = "etcdserver: key not found"
    case leaseNotFound = "etcdserver: requested lease not found"
    case leaseExists = "etcdserver: lease already exists"
  }

  var revision: Int64 = 1
  var compacted: Int64 = -1
  /// In the order of their keys.
  private(set) var pairs: [KeyValue] = []
  var leases: [Int64: Lease] = [:]
  var access: Access = Access()
  /// The members that have raised NOSPACE.
  var fullMembers: Set<UInt64> = []
  var v2Values: [String: String] = [:]
  var clusterVersion: String = ""
  var memberIDs: Set<UInt64> = []

  func pair(_ key: Bytes) -> KeyValue? { pairs.first { $0.key == key } }
  func keys(of lease: Int64) -> [Bytes] { pairs.filter { $0.lease == lease }.map(\.key) }

  mutating func compact(at wanted: Int64) throws(Refusal) {
    if wanted <= compacted { throw .compacted }
    if wanted > revision { throw .futureRevision }
    compacted = wanted
  }

  mutating func revoke(_ lease: Int64) throws(Refusal) -> [KVEvent] {
    guard leases.removeValue(forKey: lease) != nil else { throw .leaseNotFound }
    var events: [KVEvent] = []
    for key in keys(of: lease) { _ = delete(DeleteRangeRequest(key: key), &events) }
    if !events.isEmpty { revision += 1 }
    return events
  }

  // MARK: Transactions

  /// A single range, put or deletion counts as a transaction with one operation. The response has no headers.
  ///
  /// - Parameter past: returns the pairs of an earlier revision.
  mutating func run(_ txn: TxnRequest, past: (Int64) -> [KeyValue]) throws(Refusal) -> (TxnResponse, [KVEvent])
  {
    var next = self
    var events: [KVEvent] = []
    let response = try next.perform(txn, before: self, past, &events)
    if !events.isEmpty { next.revision += 1 }
    self = next
    return (response, events)
  }

  /// The NOSPACE alarm stops puts. At cluster version 3.4 it overlooks nested ones: see docs/go-etcd.md.
  func lacksSpace(for txn: TxnRequest) -> Bool {
    guard !fullMembers.isEmpty, !txn.putValues.isEmpty else { return false }
    return !clusterVersion.hasPrefix("3.4")
      || (txn.success + txn.failure).contains { if case .requestPut = $0.request { true } else { false } }
  }

  /// The part of a transaction that decides its writes. Below cluster version 3.7, a range that fails does not stop them, unless it is
  /// nested or the cluster has one member.
  func writingPart(of txn: TxnRequest) -> TxnRequest {
    guard memberIDs.count > 1, !clusterVersion.hasPrefix("3.7") else { return txn }
    func isKept(_ operation: RequestOp) -> Bool {
      if case .requestRange = operation.request { false } else { true }
    }
    return TxnRequest(
      compare: txn.compare, success: txn.success.filter(isKept), failure: txn.failure.filter(isKept))
  }

  /// All comparisons, also nested ones, see the state before the transaction.
  private mutating func perform(
    _ txn: TxnRequest, before: State, _ past: (Int64) -> [KeyValue], _ events: inout [KVEvent]
  ) throws(Refusal) -> TxnResponse {
    var response = TxnResponse(succeeded: txn.compare.allSatisfy(before.holds))
    for operation in response.succeeded ? txn.success : txn.failure {
      var result = ResponseOp()
      switch operation.request {
      case .requestRange(let request): result.response = .responseRange(try range(request, past))
      case .requestPut(let request): result.response = .responsePut(try put(request, &events))
      case .requestDeleteRange(let request): result.response = .responseDeleteRange(delete(request, &events))
      case .requestTxn(let request):
        result.response = .responseTxn(try perform(request, before: before, past, &events))
      case nil: break
      }
      response.responses.append(result)
    }
    return response
  }

  private func holds(_ compare: Compare) -> Bool {
    let found = pairs.filter { KeyRange(compare.key, compare.rangeEnd).contains($0.key) }
    if found.isEmpty, compare.target == .value { return false }
    return (found.isEmpty ? [KeyValue()] : found).allSatisfy { pair in
      let order: Int64 =
        switch compare.targetUnion {
        case .version(let number): pair.version - number
        case .createRevision(let number): pair.createRevision - number
        case .modRevision(let number): pair.modRevision - number
        case .lease(let number): pair.lease - number
        case .value(let bytes): pair.value == bytes ? 0 : pair.value.lexicographicallyPrecedes(bytes) ? -1 : 1
        case nil: 0
        }
      return switch compare.result {
      case .equal: order == 0
      case .notEqual: order != 0
      case .greater: order > 0
      default: order < 0
      }
    }
  }

  private func range(_ request: RangeRequest, _ past: (Int64) -> [KeyValue]) throws(Refusal) -> RangeResponse {
    if request.revision > revision { throw .futureRevision }
    if request.revision > 0, request.revision < compacted { throw .compacted }
    var found = (request.revision > 0 ? past(request.revision) : pairs).filter {
      KeyRange(request.key, request.rangeEnd).contains($0.key)
    }
    var response = RangeResponse(count: Int64(found.count))
    guard !request.countOnly else { return response }
    found.removeAll { pair in
      pair.modRevision < request.minModRevision || pair.createRevision < request.minCreateRevision
        || request.maxModRevision > 0 && pair.modRevision > request.maxModRevision
        || request.maxCreateRevision > 0 && pair.createRevision > request.maxCreateRevision
    }
    found.sort {
      request.sortOrder == .descend
        ? Self.precedes($1, $0, by: request.sortTarget) : Self.precedes($0, $1, by: request.sortTarget)
    }
    response.more = request.limit > 0 && found.count > request.limit
    response.kvs = response.more ? Array(found.prefix(Int(request.limit))) : found
    if request.keysOnly { for place in response.kvs.indices { response.kvs[place].value = [] } }
    return response
  }

  private static func precedes(_ a: KeyValue, _ b: KeyValue, by target: RangeRequest.SortTarget) -> Bool {
    switch target {
    case .version: a.version < b.version
    case .create: a.createRevision < b.createRevision
    case .mod: a.modRevision < b.modRevision
    case .value: a.value.lexicographicallyPrecedes(b.value)
    default: a.key.lexicographicallyPrecedes(b.key)
    }
  }

  private mutating func put(_ request: PutRequest, _ events: inout [KVEvent]) throws(Refusal) -> PutResponse {
    let previous = pair(request.key)
    if request.ignoreValue || request.ignoreLease, previous == nil { throw .keyNotFound }
    if request.lease != 0, leases[request.lease] == nil { throw .leaseNotFound }
    let written = KeyValue(
      key: request.key, createRevision: previous?.createRevision ?? revision + 1, modRevision: revision + 1,
      version: (previous?.version ?? 0) + 1, value: request.ignoreValue ? previous?.value ?? [] : request.value,
      lease: request.ignoreLease ? previous?.lease ?? 0 : request.lease)
    pairs.removeAll { $0.key == request.key }
    pairs.insert(written, at: pairs.count { $0.key.lexicographicallyPrecedes(request.key) })
    events.append(KVEvent(type: .put, kv: written, prevKv: previous))
    return PutResponse(prevKv: request.prevKv ? previous : nil)
  }

  private mutating func delete(_ request: DeleteRangeRequest, _ events: inout [KVEvent]) -> DeleteRangeResponse
  {
    let range = KeyRange(request.key, request.rangeEnd)
    let deleted = pairs.filter { range.contains($0.key) }
    pairs.removeAll { range.contains($0.key) }
    events += deleted.map {
      KVEvent(type: .delete, kv: KeyValue(key: $0.key, modRevision: revision + 1), prevKv: $0)
    }
    return DeleteRangeResponse(deleted: Int64(deleted.count), prevKvs: request.prevKv ? deleted : [])
  }
}
