import Base
import Diagnosis
import Storage
import Wire

/// The health of an endpoint.
struct EndpointHealth {
  var endpoint: String
  var isHealthy: Bool
  var took = ""
  var error = ""
}

/// An output format of `--write-out`. A format that cannot print a reply throws `table not supported as output format`.
/// As etcd 3.4: etcdctl/ctlv3/command/printer.go.
protocol Printer {
  var name: String { get }
  /// Prints a reply that has no method of its own here.
  func message(_ reply: some JSONMessage) throws(Failure)

  func get(_ reply: RangeResponse) throws(Failure)
  /// Prints a range that arrives in pages.
  func pages() throws(Failure) -> any RangePages
  func put(_ reply: PutResponse) throws(Failure)
  func delete(_ reply: DeleteRangeResponse) throws(Failure)
  func txn(_ reply: TxnResponse) throws(Failure)
  func watch(_ reply: WatchResponse) throws(Failure)

  func grant(_ reply: LeaseGrantResponse) throws(Failure)
  func revoke(_ id: Int64, _ reply: LeaseRevokeResponse) throws(Failure)
  func keepAlive(_ reply: LeaseKeepAliveResponse) throws(Failure)
  func timeToLive(_ reply: LeaseTimeToLiveResponse, keys: Bool) throws(Failure)
  func leases(_ reply: LeaseLeasesResponse) throws(Failure)

  func memberAdd(_ reply: MemberAddResponse) throws(Failure)
  func memberRemove(_ id: UInt64, _ reply: MemberRemoveResponse) throws(Failure)
  func memberUpdate(_ id: UInt64, _ reply: MemberUpdateResponse) throws(Failure)
  func memberPromote(_ id: UInt64, _ reply: MemberPromoteResponse) throws(Failure)
  func memberList(_ reply: MemberListResponse) throws(Failure)

  func health(_ list: [EndpointHealth]) throws(Failure)
  func status(_ list: [(endpoint: String, reply: StatusResponse)]) throws(Failure)
  func hashKV(_ list: [(endpoint: String, reply: HashKVResponse)]) throws(Failure)
  func moveLeader(from: UInt64, to: UInt64, _ reply: MoveLeaderResponse) throws(Failure)
  /// - Parameter action: `validate`, `enable` or `cancel`.
  func downgrade(_ action: String, _ reply: DowngradeResponse) throws(Failure)
  func alarm(_ reply: AlarmResponse) throws(Failure)
  func snapshot(_ status: SnapshotStatus) throws(Failure)
  func fileHash(_ hash: FileHash) throws(Failure)
  func space(_ report: SpaceReport) throws(Failure)
  /// Throws if this format cannot print `space`. Called before the keys are read.
  func checkSpace() throws(Failure)
  func diagnosis(_ facts: ClusterFacts) throws(Failure)
  /// Throws if this format cannot print `doctor`. Called before the members are asked.
  func checkDiagnosis() throws(Failure)

  func authStatus(_ reply: AuthStatusResponse) throws(Failure)
  func userAdd(_ user: String, _ reply: AuthUserAddResponse) throws(Failure)
  func userGet(_ user: String, _ reply: AuthUserGetResponse) throws(Failure)
  func userList(_ reply: AuthUserListResponse) throws(Failure)
  func userDelete(_ user: String, _ reply: AuthUserDeleteResponse) throws(Failure)
  func userChangePassword(_ reply: AuthUserChangePasswordResponse) throws(Failure)
  func userGrantRole(_ user: String, _ role: String, _ reply: AuthUserGrantRoleResponse) throws(Failure)
  func userRevokeRole(_ user: String, _ role: String, _ reply: AuthUserRevokeRoleResponse) throws(Failure)
  func roleAdd(_ role: String, _ reply: AuthRoleAddResponse) throws(Failure)
  func roleGet(_ role: String, _ reply: AuthRoleGetResponse) throws(Failure)
  func roleList(_ reply: AuthRoleListResponse) throws(Failure)
  func roleDelete(_ role: String, _ reply: AuthRoleDeleteResponse) throws(Failure)
  func roleGrantPermission(_ role: String, _ reply: AuthRoleGrantPermissionResponse) throws(Failure)
  func roleRevokePermission(
    _ role: String, _ key: Bytes, _ end: Bytes, _ reply: AuthRoleRevokePermissionResponse) throws(Failure)
}

extension Printer {
  var unsupported: Failure { Failure(.badFeature, "\(name) not supported as output format") }

  func message(_ reply: some JSONMessage) throws(Failure) { throw unsupported }

  func get(_ reply: RangeResponse) throws(Failure) { try message(reply) }
  func pages() throws(Failure) -> any RangePages { throw unsupported }
  func put(_ reply: PutResponse) throws(Failure) { try message(reply) }
  func delete(_ reply: DeleteRangeResponse) throws(Failure) { try message(reply) }
  func txn(_ reply: TxnResponse) throws(Failure) { try message(reply) }
  func watch(_ reply: WatchResponse) throws(Failure) { try message(reply) }
  func grant(_ reply: LeaseGrantResponse) throws(Failure) { try message(reply) }
  func revoke(_ id: Int64, _ reply: LeaseRevokeResponse) throws(Failure) { try message(reply) }
  func keepAlive(_ reply: LeaseKeepAliveResponse) throws(Failure) { try message(reply) }
  func timeToLive(_ reply: LeaseTimeToLiveResponse, keys: Bool) throws(Failure) { try message(reply) }
  func leases(_ reply: LeaseLeasesResponse) throws(Failure) { try message(reply) }
  func memberAdd(_ reply: MemberAddResponse) throws(Failure) { try message(reply) }
  func memberRemove(_ id: UInt64, _ reply: MemberRemoveResponse) throws(Failure) { try message(reply) }
  func memberUpdate(_ id: UInt64, _ reply: MemberUpdateResponse) throws(Failure) { try message(reply) }
  func memberPromote(_ id: UInt64, _ reply: MemberPromoteResponse) throws(Failure) { try message(reply) }
  func memberList(_ reply: MemberListResponse) throws(Failure) { try message(reply) }
  func health(_ list: [EndpointHealth]) throws(Failure) { throw unsupported }
  func status(_ list: [(endpoint: String, reply: StatusResponse)]) throws(Failure) { throw unsupported }
  func hashKV(_ list: [(endpoint: String, reply: HashKVResponse)]) throws(Failure) { throw unsupported }
  func moveLeader(from: UInt64, to: UInt64, _ reply: MoveLeaderResponse) throws(Failure) { try message(reply) }
  func downgrade(_ action: String, _ reply: DowngradeResponse) throws(Failure) { try message(reply) }
  func alarm(_ reply: AlarmResponse) throws(Failure) { try message(reply) }
  func snapshot(_ status: SnapshotStatus) throws(Failure) { throw unsupported }
  func fileHash(_ hash: FileHash) throws(Failure) { throw unsupported }
  func space(_ report: SpaceReport) throws(Failure) { throw unsupported }
  func checkSpace() throws(Failure) { throw unsupported }
  func diagnosis(_ facts: ClusterFacts) throws(Failure) { throw unsupported }
  func checkDiagnosis() throws(Failure) { throw unsupported }
  func authStatus(_ reply: AuthStatusResponse) throws(Failure) { try message(reply) }
  func userAdd(_ user: String, _ reply: AuthUserAddResponse) throws(Failure) { try message(reply) }
  func userGet(_ user: String, _ reply: AuthUserGetResponse) throws(Failure) { try message(reply) }
  func userList(_ reply: AuthUserListResponse) throws(Failure) { try message(reply) }
  func userDelete(_ user: String, _ reply: AuthUserDeleteResponse) throws(Failure) { try message(reply) }
  func userChangePassword(_ reply: AuthUserChangePasswordResponse) throws(Failure) { try message(reply) }
  func userGrantRole(_ user: String, _ role: String, _ reply: AuthUserGrantRoleResponse) throws(Failure) {
    try message(reply)
  }
  func userRevokeRole(_ user: String, _ role: String, _ reply: AuthUserRevokeRoleResponse) throws(Failure) {
    try message(reply)
  }
  func roleAdd(_ role: String, _ reply: AuthRoleAddResponse) throws(Failure) { try message(reply) }
  func roleGet(_ role: String, _ reply: AuthRoleGetResponse) throws(Failure) { try message(reply) }
  func roleList(_ reply: AuthRoleListResponse) throws(Failure) { try message(reply) }
  func roleDelete(_ role: String, _ reply: AuthRoleDeleteResponse) throws(Failure) { try message(reply) }
  func roleGrantPermission(_ role: String, _ reply: AuthRoleGrantPermissionResponse) throws(Failure) {
    try message(reply)
  }
  func roleRevokePermission(
    _ role: String, _ key: Bytes, _ end: Bytes, _ reply: AuthRoleRevokePermissionResponse
  ) throws(Failure) { try message(reply) }
}

/// An ID in hex, without leading zeros.
func hexText(_ value: UInt64) -> String { String(value, radix: 16) }
func leaseText(_ id: Int64) -> String {
  // Go's %016x counts the sign of a negative number as one of the 16 characters.
  id < 0 ? "-" + hex16(id.magnitude).dropFirst() : hex16(UInt64(id))
}
