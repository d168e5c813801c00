import EtcdBase
import EtcdTLS
import EtcdWire

/// Confines the leases of an isolated namespace.
///
/// Leases have no keys to put a prefix on, and members do not record who granted one. So the proxy chooses each lease ID itself: its
/// upper 23 bits are a checksum of the namespace, and the lower 40 are random. Every proxy with the same namespace therefore recognizes
/// the same leases, also after a restart, and treats all others as if they did not exist.
package struct NamespaceLeases: Sendable {
  private let randomBits: Int64
  /// The upper bits of all its lease IDs.
  package let tag: Int64
  package let ids: ClosedRange<Int64>

  init(_ namespace: Bytes) { self.init(namespace, .namespace) }
  package init(tenant prefix: Bytes) { self.init(prefix, .tenant) }

  private init(_ namespace: Bytes, _ layout: NamespaceLeaseIDs) {
    randomBits = layout.randomBits
    ids = layout.range(checksum: CRC32C.of(namespace))
    tag = ids.lowerBound >> randomBits
  }

  package func owns(_ id: Int64) -> Bool { id >> randomBits == tag }

  /// Chooses the ID, unless the client has chosen one of this namespace, as it does to grant an expired lease again.
  func assignID(_ grant: inout LeaseGrantRequest) throws(RPCStatus) {
    if owns(grant.id) { return }
    guard grant.id == 0 else {
      throw RPCStatus(
        .invalidArgument,
        "etcdproxy: the proxy chooses lease IDs in this namespace; request the lease with ID 0")
    }
    grant.id = secureRandomBytes(Int(randomBits / 8)).reduce(tag) { $0 << 8 | Int64($1) }
  }

  /// Throws unless the ID is a lease of this namespace, or 0 for none.
  func check(_ id: Int64) throws(RPCStatus) { if id != 0, !owns(id) { throw .leaseNotFound } }

  /// A member refuses the empty key, but sees it only with the prefix. Listings would miss it. It can still be read and deleted, because
  /// it may have been stored without this check.
  private func checkWrite(of key: Bytes, lease: Int64) throws(RPCStatus) {
    if key.isEmpty { throw .keyNotProvided }
    try check(lease)
  }

  func check(_ txn: TxnRequest) throws(RPCStatus) {
    for operation in txn.success + txn.failure {
      switch operation.request {
      case .requestPut(let put)?: try checkWrite(of: put.key, lease: put.lease)
      case .requestTxn(let inner)?: try check(inner)
      case .requestRange?, .requestDeleteRange?, nil: break
      }
    }
  }

  /// What an isolated namespace checks and changes besides the keys.
  package func rewriting(of method: EtcdWire.Method) -> Rewriting {
    switch method.path {
    case "/etcdserverpb.KV/Put":
      return .checking(PutRequest.self) { put throws(RPCStatus) in try checkWrite(of: put.key, lease: put.lease)
      }
    case "/etcdserverpb.KV/Txn": return .checking(TxnRequest.self) { txn throws(RPCStatus) in try check(txn) }
    case "/v3lockpb.Lock/Lock":
      return .checking(LockRequest.self) { lock throws(RPCStatus) in try check(lock.lease) }
    case "/v3electionpb.Election/Campaign":
      return .checking(CampaignRequest.self) { campaign throws(RPCStatus) in try check(campaign.lease) }
    case "/v3electionpb.Election/Proclaim":
      return .checking(ProclaimRequest.self) { proclaim throws(RPCStatus) in
        if let leader = proclaim.leader { try checkWrite(of: leader.key, lease: leader.lease) }
      }
    case "/etcdserverpb.Lease/LeaseRevoke":
      return .checking(LeaseRevokeRequest.self) { revoke throws(RPCStatus) in try check(revoke.id) }
    case "/etcdserverpb.Lease/LeaseGrant":
      return .checking(LeaseGrantRequest.self) { grant throws(RPCStatus) in try assignID(&grant) }
    case "/etcdserverpb.Maintenance/Alarm":
      return .checking(AlarmRequest.self) { alarm throws(RPCStatus) in
        if alarm.action != .get { throw NamespaceRules.refusal("changing an alarm") }
      }
    case "/etcdserverpb.Lease/LeaseLeases":
      return Rewriting(
        LeaseLeasesRequest.self, LeaseLeasesResponse.self, { _ in }, { $0.leases.removeAll { !owns($0.id) } })
    case "/etcdserverpb.Lease/LeaseTimeToLive":
      let hidden: HiddenLeases = HiddenLeases(self)
      return Rewriting(
        LeaseTimeToLiveRequest.self, LeaseTimeToLiveResponse.self, keepsState: true,
        { request throws(RPCStatus) in try hidden.hide(&request.id) }, { hidden.restore(&$0.id) })
    case "/etcdserverpb.Lease/LeaseKeepAlive":
      let hidden: HiddenLeases = HiddenLeases(self)
      return Rewriting(
        LeaseKeepAliveRequest.self, LeaseKeepAliveResponse.self, keepsState: true,
        { request throws(RPCStatus) in try hidden.hide(&request.id) }, { hidden.restore(&$0.id) })
    default: return Rewriting()
    }
  }
}

/// Makes a member answer for foreign leases as it does for leases that do not exist, in the calls that report that in their reply and
/// not by an error. The member is asked about lease 0, and its reply gets the client's ID back.
private final class HiddenLeases {
  private let leases: NamespaceLeases
  /// The IDs that wait for a reply, in the order of their requests.
  private var hidden: [Int64] = []

  init(_ leases: NamespaceLeases) { self.leases = leases }

  func hide(_ id: inout Int64) throws(RPCStatus) {
    if leases.owns(id) { return }
    guard hidden.count < Limits.GRPCProxy.keepAlivesPerStream else { throw .tooManyRequests }
    hidden.append(exchange(&id, with: 0))
  }

  func restore(_ id: inout Int64) { if id == 0, !hidden.isEmpty { id = hidden.removeFirst() } }
}
