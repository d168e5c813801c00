import EtcdBase
import EtcdForwarding
import EtcdPolicy
import EtcdServices
import EtcdWire

/// What a request needs from its tenant's share and quotas.
struct Demand {
  /// The calls that need more than a place in a lane and room in the quota.
  enum Special { case none, status, compaction, waitsForEvents }

  private(set) var lane: TenantLane.Kind = .points
  private(set) var special: Special = .none
  /// The cost apart from the reply.
  private(set) var costBytes: Int = Limits.Tenants.requestCostBytes
  /// What it adds to the history, which counts against the write rate.
  private(set) var storedBytes: Int = 0
  var footprint: Footprint?
  /// The oldest revision that the request is certain to read.
  private(set) var revision: Int64 = .max

  init(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) {
    switch call.kind {
    case .range, .rangeStream:
      let (isSingle, revision) = try EncodedRange.extent(message)
      if !isSingle { addScan() }
      addRead(at: revision)
    case .put: write(Footprint(try message.decoded(PutRequest.self)))
    case .deleteRange:
      if try !message.decoded(DeleteRangeRequest.self).rangeEnd.isEmpty { addScan() }
    case .txn:
      let txn = try call.txn(message)
      add(txn, isCertain: true)
      if lane == .writes { footprint = Footprint(txn) }
    case .watch, .keepAlive: special = .waitsForEvents
    case .memberList, .health: break
    case .other: try addOther(call.server.method.name, message)
    }
    costBytes += message.count
    if lane == .writes { store(bytes: footprint?.storedBytes() ?? 0) }
  }

  mutating func store(bytes: Int) {
    costBytes += (bytes - exchange(&storedBytes, with: bytes)) * Limits.Tenants.writtenByteCost
  }

  private mutating func addOther(_ method: String, _ message: ByteSpan) throws(RPCStatus) {
    switch method {
    case "LeaseGrant": footprint = .fixed(Amount(leases: 1))
    case "LeaseLeases": addScan()
    case "Status": special = .status
    case "Compact":
      special = .compaction
      (lane, costBytes) = (.scans, Limits.Scheduling.compactionCostBytes)
    case "Observe": special = .waitsForEvents
    case "Lock":
      let lock = try message.decoded(LockRequest.self)
      write(Footprint(waitingFor: lock.name, lease: lock.lease, valueBytes: 0))
      special = .waitsForEvents
    case "Campaign":
      let campaign = try message.decoded(CampaignRequest.self)
      write(Footprint(waitingFor: campaign.name, lease: campaign.lease, valueBytes: campaign.value.count))
      special = .waitsForEvents
    case "Proclaim":
      let proclaim = try message.decoded(ProclaimRequest.self)
      guard let leader = proclaim.leader else { break }
      // Without a lease, the member grants one.
      write(
        leader.lease == 0
          ? .fixed(Amount(bytes: proclaim.value.count, leases: 1))
          : .put(key: leader.key, valueBytes: proclaim.value.count))
    default: break
    }
  }

  private mutating func add(_ txn: TxnRequest, isCertain: Bool) {
    for compare in txn.compare where !compare.rangeEnd.isEmpty { addScan() }
    for operation in txn.success { add(operation, isCertain: isCertain && txn.compare.isEmpty) }
    for operation in txn.failure { add(operation, isCertain: false) }
    costBytes += max(0, txn.success.count - 1, txn.failure.count - 1) * Limits.Tenants.requestCostBytes
  }

  private mutating func add(_ operation: RequestOp, isCertain: Bool) {
    switch operation.request {
    case .requestRange(let range)?:
      if !range.rangeEnd.isEmpty { addScan() }
      if isCertain { addRead(at: range.revision) }
    case .requestPut?: lane = .writes
    case .requestDeleteRange(let delete)?:
      if !delete.rangeEnd.isEmpty { addScan() }
    case .requestTxn(let inner)?: add(inner, isCertain: isCertain)
    case nil: break
    }
  }

  private mutating func write(_ footprint: Footprint) { (lane, self.footprint) = (.writes, footprint) }
  private mutating func addRead(at wanted: Int64) { if wanted > 0 { revision = min(revision, wanted) } }

  private mutating func addScan() {
    costBytes += Limits.Tenants.scanCostBytes
    if lane == .points { lane = .scans }
  }
}
