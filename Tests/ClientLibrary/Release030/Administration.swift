import EtcdClient

func auth(_ etcd: Etcd, permission: Etcd.Permission) {
  let auth: Etcd.Auth = etcd.auth
  let _: [() async throws -> Void] = [auth.enable, auth.disable]
  let _: () async throws -> Bool = auth.isEnabled
  let _: (String, String?) async throws -> Void = auth.addUser(_:password:)
  let _: [(String) async throws -> Void] = [auth.deleteUser(_:), auth.addRole(_:), auth.deleteRole(_:)]
  let _: [(String, String) async throws -> Void] = [
    auth.changePassword(of:to:), auth.grantRole(_:to:), auth.revokeRole(_:from:),
  ]
  let _: [() async throws -> [String]] = [auth.users, auth.roles]
  let _: (String) async throws -> [String] = auth.roles(of:)
  let _: (String) async throws -> [Etcd.Permission] = auth.permissions(of:)
  let _: (Etcd.Permission, String) async throws -> Void = auth.grantPermission(_:to:)
  let _: (Etcd.KeyRange, String) async throws -> Void = auth.revokePermission(on:from:)
  let _: (Etcd.Permission.Access, Etcd.KeyRange) -> Etcd.Permission = Etcd.Permission.init(_:_:)
  exactly(permission.range)(Etcd.KeyRange.self)
  switch permission.access {
  case .read, .write, .readWrite: break
  }
}

func members(_ etcd: Etcd) async throws {
  let cluster: Etcd.Cluster = etcd.cluster
  try await cluster.add(peerURLs: [], asLearner: true)
  let _: (Bool) async throws -> [Etcd.Member] = cluster.members(serializable:)
  let _: ([String], Bool) async throws -> Etcd.Member = cluster.add(peerURLs:asLearner:)
  let _: [(Etcd.MemberID) async throws -> Void] = [cluster.promote(_:), cluster.remove(_:)]
  let _: (Etcd.MemberID, [String]) async throws -> Void = cluster.update(_:peerURLs:)
  let _: (UInt64) -> Etcd.MemberID = Etcd.MemberID.init(rawValue:)
  let member = try await cluster.members()[0]
  exactly((member.id, member.name, member.peerURLs, member.clientURLs))(
    (Etcd.MemberID, String, [String], [String]).self)
  switch member.role {
  case .voter, .learner, .witness: break
  }
}

func maintenance(_ etcd: Etcd) async throws {
  let maintenance: Etcd.Maintenance = etcd.maintenance
  let snapshot = maintenance.snapshot(of:)
  sequence(of: Etcd.Bytes.self, snapshot("a"))
  try await maintenance.downgrade(to: "3.6")
  exactly(try await maintenance.hash(of: "a"))(Etcd.KeyHash.self)
  let _: (String) async throws -> Etcd.MemberStatus = maintenance.status(of:)
  let _: (String) async throws -> Void = maintenance.defragment(_:)
  let _: (String, Int64?) async throws -> Etcd.KeyHash = maintenance.hash(of:revision:)
  let _: (String, Etcd.MemberID) async throws -> Void = maintenance.moveLeader(from:to:)
  let _: () async throws -> [Etcd.Alarm] = maintenance.alarms
  let _: (Etcd.Alarm) async throws -> Void = maintenance.disarm(_:)
  let _: (String, Bool) async throws -> Void = maintenance.downgrade(to:validateOnly:)
  let _: () async throws -> Void = maintenance.cancelDowngrade
}

func reports(status: Etcd.MemberStatus, alarm: Etcd.Alarm, hash: Etcd.KeyHash) {
  exactly((status.member, status.leader))((Etcd.MemberID, Etcd.MemberID?).self)
  exactly((status.version, status.isLearner, status.errors))((String, Bool, [String]).self)
  exactly([status.revision, status.storeBytes, status.storeBytesInUse])([Int64].self)
  exactly([status.raftTerm, status.raftIndex, status.raftAppliedIndex])([UInt64].self)
  exactly((alarm.member, alarm.name))((Etcd.MemberID, String).self)
  exactly((hash.value, hash.revision, hash.compactRevision))((UInt32, Int64, Int64).self)
}
