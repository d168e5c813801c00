import EtcdBase
import EtcdWire

/// etcd's methods, with their retry policies. A request is repeatable only if a second execution changes nothing that anybody uses.
/// etcd 3.4 (clientv3/retry.go) also repeats LeaseRevoke, MoveLeader, and every LeaseGrant and Alarm.
package enum EtcdRPC {
  package static let range = Unary<RangeRequest, RangeResponse>("KV/Range", .repeatable)
  /// For callers that have a better use of a failure than to wait for a retry.
  package static let rangeOnce = Unary<RangeRequest, RangeResponse>("KV/Range")
  package static let put = Unary<PutRequest, PutResponse>("KV/Put")
  package static let deleteRange = Unary<DeleteRangeRequest, DeleteRangeResponse>("KV/DeleteRange")
  package static let txn = Unary<TxnRequest, TxnResponse>("KV/Txn")
  package static let compact = Unary<CompactionRequest, CompactionResponse>("KV/Compact")

  /// Without an ID, a second attempt at worst leaves an unused lease, which expires.
  package static let leaseGrant = Unary<LeaseGrantRequest, LeaseGrantResponse>("Lease/LeaseGrant") {
    $0.id == 0 ? .repeatable : .once
  }
  /// A second attempt could revoke a lease that was granted again under the same ID.
  package static let leaseRevoke = Unary<LeaseRevokeRequest, LeaseRevokeResponse>("Lease/LeaseRevoke")
  /// One renewal on a stream of its own.
  package static let leaseRenewal = Unary<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
    "Lease/LeaseKeepAlive", .repeatable)
  package static let leaseTimeToLive = Unary<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>(
    "Lease/LeaseTimeToLive", .repeatable)
  package static let leaseLeases = Unary<LeaseLeasesRequest, LeaseLeasesResponse>(
    "Lease/LeaseLeases", .repeatable)

  package static let memberAdd = Unary<MemberAddRequest, MemberAddResponse>("Cluster/MemberAdd")
  package static let memberRemove = Unary<MemberRemoveRequest, MemberRemoveResponse>("Cluster/MemberRemove")
  package static let memberUpdate = Unary<MemberUpdateRequest, MemberUpdateResponse>("Cluster/MemberUpdate")
  package static let memberPromote = Unary<MemberPromoteRequest, MemberPromoteResponse>("Cluster/MemberPromote")
  package static let memberList = Unary<MemberListRequest, MemberListResponse>(
    "Cluster/MemberList", .repeatable)

  package static let alarm = Unary<AlarmRequest, AlarmResponse>("Maintenance/Alarm") {
    $0.action == .get ? .repeatable : .once
  }
  package static let status = Unary<StatusRequest, StatusResponse>("Maintenance/Status", .repeatable)
  package static let defragment = Unary<DefragmentRequest, DefragmentResponse>("Maintenance/Defragment")
  package static let hashKV = Unary<HashKVRequest, HashKVResponse>("Maintenance/HashKV", .repeatable)
  package static let moveLeader = Unary<MoveLeaderRequest, MoveLeaderResponse>("Maintenance/MoveLeader")
  package static let downgrade = Unary<DowngradeRequest, DowngradeResponse>("Maintenance/Downgrade")

  package static let authEnable = Unary<AuthEnableRequest, AuthEnableResponse>("Auth/AuthEnable")
  package static let authDisable = Unary<AuthDisableRequest, AuthDisableResponse>("Auth/AuthDisable")
  package static let authStatus = Unary<AuthStatusRequest, AuthStatusResponse>("Auth/AuthStatus", .repeatable)
  package static let authenticate = Unary<AuthenticateRequest, AuthenticateResponse>(
    "Auth/Authenticate", .repeatable)
  /// For streams, which have their own backoff.
  static let authenticateOnce = Unary<AuthenticateRequest, AuthenticateResponse>("Auth/Authenticate")
  package static let userAdd = Unary<AuthUserAddRequest, AuthUserAddResponse>("Auth/UserAdd")
  package static let userGet = Unary<AuthUserGetRequest, AuthUserGetResponse>("Auth/UserGet", .repeatable)
  package static let userList = Unary<AuthUserListRequest, AuthUserListResponse>("Auth/UserList", .repeatable)
  package static let userDelete = Unary<AuthUserDeleteRequest, AuthUserDeleteResponse>("Auth/UserDelete")
  package static let userChangePassword = Unary<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse>(
    "Auth/UserChangePassword")
  package static let userGrantRole = Unary<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse>(
    "Auth/UserGrantRole")
  package static let userRevokeRole = Unary<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse>(
    "Auth/UserRevokeRole")
  package static let roleAdd = Unary<AuthRoleAddRequest, AuthRoleAddResponse>("Auth/RoleAdd")
  package static let roleGet = Unary<AuthRoleGetRequest, AuthRoleGetResponse>("Auth/RoleGet", .repeatable)
  package static let roleList = Unary<AuthRoleListRequest, AuthRoleListResponse>("Auth/RoleList", .repeatable)
  package static let roleDelete = Unary<AuthRoleDeleteRequest, AuthRoleDeleteResponse>("Auth/RoleDelete")
  package static let roleGrantPermission = Unary<
    AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse
  >("Auth/RoleGrantPermission")
  package static let roleRevokePermission = Unary<
    AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse
  >("Auth/RoleRevokePermission")

  package static let rangeStream = method("/etcdserverpb.KV/RangeStream")
  package static let snapshot = method("/etcdserverpb.Maintenance/Snapshot")
  package static let watch = method("/etcdserverpb.Watch/Watch")
  package static let leaseKeepAlive = method("/etcdserverpb.Lease/LeaseKeepAlive")

  /// The method at a path that our own code names.
  package static func method(_ path: String) -> EtcdWire.Method {
    guard let method = EtcdWire.Method.at(path) else { broken("no method \(path)") }
    return method
  }
}
