// Written by wiregen from the services of all files. Do not edit.
// swift-format-ignore-file

extension Method {
  /// Every method of every service; `id` is its index.
  package static let all: [Method] = [
    Method(id: 0, service: "grpc.health.v1.Health", name: "Check", kind: .unary),
    Method(id: 1, service: "grpc.health.v1.Health", name: "List", kind: .unary),
    Method(id: 2, service: "grpc.health.v1.Health", name: "Watch", kind: .serverStream),
    Method(id: 3, service: "etcdserverpb.Auth", name: "AuthEnable", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/enable"], request: AuthEnableRequest.self, response: AuthEnableResponse.self)),
    Method(id: 4, service: "etcdserverpb.Auth", name: "AuthDisable", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/disable"], request: AuthDisableRequest.self, response: AuthDisableResponse.self)),
    Method(id: 5, service: "etcdserverpb.Auth", name: "AuthStatus", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/status"], request: AuthStatusRequest.self, response: AuthStatusResponse.self)),
    Method(id: 6, service: "etcdserverpb.Auth", name: "Authenticate", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/authenticate"], request: AuthenticateRequest.self, response: AuthenticateResponse.self)),
    Method(id: 7, service: "etcdserverpb.Auth", name: "UserAdd", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/user/add"], request: AuthUserAddRequest.self, response: AuthUserAddResponse.self)),
    Method(id: 8, service: "etcdserverpb.Auth", name: "UserGet", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/user/get"], request: AuthUserGetRequest.self, response: AuthUserGetResponse.self)),
    Method(id: 9, service: "etcdserverpb.Auth", name: "UserList", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/user/list"], request: AuthUserListRequest.self, response: AuthUserListResponse.self)),
    Method(id: 10, service: "etcdserverpb.Auth", name: "UserDelete", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/user/delete"], request: AuthUserDeleteRequest.self, response: AuthUserDeleteResponse.self)),
    Method(id: 11, service: "etcdserverpb.Auth", name: "UserChangePassword", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/user/changepw"], request: AuthUserChangePasswordRequest.self, response: AuthUserChangePasswordResponse.self)),
    Method(id: 12, service: "etcdserverpb.Auth", name: "UserGrantRole", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/user/grant"], request: AuthUserGrantRoleRequest.self, response: AuthUserGrantRoleResponse.self)),
    Method(id: 13, service: "etcdserverpb.Auth", name: "UserRevokeRole", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/user/revoke"], request: AuthUserRevokeRoleRequest.self, response: AuthUserRevokeRoleResponse.self)),
    Method(id: 14, service: "etcdserverpb.Auth", name: "RoleAdd", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/role/add"], request: AuthRoleAddRequest.self, response: AuthRoleAddResponse.self)),
    Method(id: 15, service: "etcdserverpb.Auth", name: "RoleGet", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/role/get"], request: AuthRoleGetRequest.self, response: AuthRoleGetResponse.self)),
    Method(id: 16, service: "etcdserverpb.Auth", name: "RoleList", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/role/list"], request: AuthRoleListRequest.self, response: AuthRoleListResponse.self)),
    Method(id: 17, service: "etcdserverpb.Auth", name: "RoleDelete", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/role/delete"], request: AuthRoleDeleteRequest.self, response: AuthRoleDeleteResponse.self)),
    Method(id: 18, service: "etcdserverpb.Auth", name: "RoleGrantPermission", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/role/grant"], request: AuthRoleGrantPermissionRequest.self, response: AuthRoleGrantPermissionResponse.self)),
    Method(id: 19, service: "etcdserverpb.Auth", name: "RoleRevokePermission", kind: .unary, gateway: Gateway(
      paths: ["/v3/auth/role/revoke"], request: AuthRoleRevokePermissionRequest.self, response: AuthRoleRevokePermissionResponse.self)),
    Method(id: 20, service: "etcdserverpb.Cluster", name: "MemberAdd", kind: .unary, gateway: Gateway(
      paths: ["/v3/cluster/member/add"], request: MemberAddRequest.self, response: MemberAddResponse.self)),
    Method(id: 21, service: "etcdserverpb.Cluster", name: "MemberRemove", kind: .unary, gateway: Gateway(
      paths: ["/v3/cluster/member/remove"], request: MemberRemoveRequest.self, response: MemberRemoveResponse.self)),
    Method(id: 22, service: "etcdserverpb.Cluster", name: "MemberUpdate", kind: .unary, gateway: Gateway(
      paths: ["/v3/cluster/member/update"], request: MemberUpdateRequest.self, response: MemberUpdateResponse.self)),
    Method(id: 23, service: "etcdserverpb.Cluster", name: "MemberList", kind: .unary, gateway: Gateway(
      paths: ["/v3/cluster/member/list"], request: MemberListRequest.self, response: MemberListResponse.self)),
    Method(id: 24, service: "etcdserverpb.Cluster", name: "MemberPromote", kind: .unary, gateway: Gateway(
      paths: ["/v3/cluster/member/promote"], request: MemberPromoteRequest.self, response: MemberPromoteResponse.self)),
    Method(id: 25, service: "etcdserverpb.KV", name: "Range", kind: .unary, gateway: Gateway(
      paths: ["/v3/kv/range"], request: RangeRequest.self, response: RangeResponse.self)),
    Method(id: 26, service: "etcdserverpb.KV", name: "RangeStream", kind: .serverStream),
    Method(id: 27, service: "etcdserverpb.KV", name: "Put", kind: .unary, gateway: Gateway(
      paths: ["/v3/kv/put"], request: PutRequest.self, response: PutResponse.self)),
    Method(id: 28, service: "etcdserverpb.KV", name: "DeleteRange", kind: .unary, gateway: Gateway(
      paths: ["/v3/kv/deleterange"], request: DeleteRangeRequest.self, response: DeleteRangeResponse.self)),
    Method(id: 29, service: "etcdserverpb.KV", name: "Txn", kind: .unary, gateway: Gateway(
      paths: ["/v3/kv/txn"], request: TxnRequest.self, response: TxnResponse.self)),
    Method(id: 30, service: "etcdserverpb.KV", name: "Compact", kind: .unary, gateway: Gateway(
      paths: ["/v3/kv/compaction"], request: CompactionRequest.self, response: CompactionResponse.self)),
    Method(id: 31, service: "etcdserverpb.Lease", name: "LeaseGrant", kind: .unary, gateway: Gateway(
      paths: ["/v3/lease/grant"], request: LeaseGrantRequest.self, response: LeaseGrantResponse.self)),
    Method(id: 32, service: "etcdserverpb.Lease", name: "LeaseRevoke", kind: .unary, gateway: Gateway(
      paths: ["/v3/lease/revoke", "/v3/kv/lease/revoke"], request: LeaseRevokeRequest.self, response: LeaseRevokeResponse.self)),
    Method(id: 33, service: "etcdserverpb.Lease", name: "LeaseKeepAlive", kind: .bidi, gateway: Gateway(
      paths: ["/v3/lease/keepalive"], request: LeaseKeepAliveRequest.self, response: LeaseKeepAliveResponse.self)),
    Method(id: 34, service: "etcdserverpb.Lease", name: "LeaseTimeToLive", kind: .unary, gateway: Gateway(
      paths: ["/v3/lease/timetolive", "/v3/kv/lease/timetolive"], request: LeaseTimeToLiveRequest.self, response: LeaseTimeToLiveResponse.self)),
    Method(id: 35, service: "etcdserverpb.Lease", name: "LeaseLeases", kind: .unary, gateway: Gateway(
      paths: ["/v3/lease/leases", "/v3/kv/lease/leases"], request: LeaseLeasesRequest.self, response: LeaseLeasesResponse.self)),
    Method(id: 36, service: "etcdserverpb.Maintenance", name: "Alarm", kind: .unary, gateway: Gateway(
      paths: ["/v3/maintenance/alarm"], request: AlarmRequest.self, response: AlarmResponse.self)),
    Method(id: 37, service: "etcdserverpb.Maintenance", name: "Status", kind: .unary, gateway: Gateway(
      paths: ["/v3/maintenance/status"], request: StatusRequest.self, response: StatusResponse.self)),
    Method(id: 38, service: "etcdserverpb.Maintenance", name: "Defragment", kind: .unary, gateway: Gateway(
      paths: ["/v3/maintenance/defragment"], request: DefragmentRequest.self, response: DefragmentResponse.self)),
    Method(id: 39, service: "etcdserverpb.Maintenance", name: "Hash", kind: .unary, gateway: Gateway(
      paths: ["/v3/maintenance/hash"], request: HashRequest.self, response: HashResponse.self)),
    Method(id: 40, service: "etcdserverpb.Maintenance", name: "HashKV", kind: .unary, gateway: Gateway(
      paths: ["/v3/maintenance/hashkv"], request: HashKVRequest.self, response: HashKVResponse.self)),
    Method(id: 41, service: "etcdserverpb.Maintenance", name: "Snapshot", kind: .serverStream, gateway: Gateway(
      paths: ["/v3/maintenance/snapshot"], request: SnapshotRequest.self, response: SnapshotResponse.self)),
    Method(id: 42, service: "etcdserverpb.Maintenance", name: "MoveLeader", kind: .unary, gateway: Gateway(
      paths: ["/v3/maintenance/transfer-leadership"], request: MoveLeaderRequest.self, response: MoveLeaderResponse.self)),
    Method(id: 43, service: "etcdserverpb.Maintenance", name: "Downgrade", kind: .unary, gateway: Gateway(
      paths: ["/v3/maintenance/downgrade"], request: DowngradeRequest.self, response: DowngradeResponse.self)),
    Method(id: 44, service: "etcdserverpb.Watch", name: "Watch", kind: .bidi, gateway: Gateway(
      paths: ["/v3/watch"], request: WatchRequest.self, response: WatchResponse.self)),
    Method(id: 45, service: "v3electionpb.Election", name: "Campaign", kind: .unary, gateway: Gateway(
      paths: ["/v3/election/campaign"], request: CampaignRequest.self, response: CampaignResponse.self)),
    Method(id: 46, service: "v3electionpb.Election", name: "Proclaim", kind: .unary, gateway: Gateway(
      paths: ["/v3/election/proclaim"], request: ProclaimRequest.self, response: ProclaimResponse.self)),
    Method(id: 47, service: "v3electionpb.Election", name: "Leader", kind: .unary, gateway: Gateway(
      paths: ["/v3/election/leader"], request: LeaderRequest.self, response: LeaderResponse.self)),
    Method(id: 48, service: "v3electionpb.Election", name: "Observe", kind: .serverStream, gateway: Gateway(
      paths: ["/v3/election/observe"], request: LeaderRequest.self, response: LeaderResponse.self)),
    Method(id: 49, service: "v3electionpb.Election", name: "Resign", kind: .unary, gateway: Gateway(
      paths: ["/v3/election/resign"], request: ResignRequest.self, response: ResignResponse.self)),
    Method(id: 50, service: "v3lockpb.Lock", name: "Lock", kind: .unary, gateway: Gateway(
      paths: ["/v3/lock/lock"], request: LockRequest.self, response: LockResponse.self)),
    Method(id: 51, service: "v3lockpb.Lock", name: "Unlock", kind: .unary, gateway: Gateway(
      paths: ["/v3/lock/unlock"], request: UnlockRequest.self, response: UnlockResponse.self)),
  ]
}
