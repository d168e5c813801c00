import EtcdClient

func leases(_ etcd: Etcd) async throws {
  let leases: Etcd.Leases = etcd.leases
  let lease = try await leases.grant(ttl: .seconds(1))
  exactly((lease.id.rawValue, lease.grantedTTL, lease.remainingTTL, lease.keys))(
    (Int64, Duration, Duration, [Etcd.Bytes]).self)
  try await leases.renew(.init(rawValue: 1))
  exactly(try await leases.get(lease.id))(Etcd.Lease?.self)
  let _: (Int64) -> Etcd.LeaseID = Etcd.LeaseID.init
  let _: (Duration, Etcd.LeaseID?) async throws -> Etcd.Lease = leases.grant(ttl:id:)
  let _: (Etcd.LeaseID) async throws -> Duration = leases.renew(_:)
  let _: (Etcd.LeaseID) async throws -> Void = leases.revoke(_:)
  let _: (Etcd.LeaseID, Bool) async throws -> Etcd.Lease? = leases.get(_:includesKeys:)
  let _: () async throws -> [Etcd.LeaseID] = leases.list
}

func sessions(_ session: Etcd.Session) async throws {
  exactly((session.lease, session.isAlive))((Etcd.LeaseID, Bool).self)
  try await session.put("a", "b")
  try await session.put("a", json: Settings())
  let _: (String, String) async throws -> Etcd.WriteResult = session.put(_:_:)
  let _: (String, Settings) async throws -> Etcd.WriteResult = session.put(_:json:)
}

func elections(_ etcd: Etcd, leadership: Etcd.Leadership) {
  let lock: Etcd.Lock = leadership.lock
  exactly((lock.key, lock.revision, lock.isHeld))((Etcd.Bytes, Int64, Etcd.Condition).self)
  let _: (String) async throws -> Void = leadership.proclaim(_:)
  let _: (String) async throws -> Etcd.KeyValue? = etcd.leader(of:)
  let observe: (String) -> _ = etcd.observeLeader(of:)
  sequence(of: Etcd.KeyValue?.self, observe("a"))
}
