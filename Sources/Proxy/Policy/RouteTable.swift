/// Classifies every RPC and every HTTP route of a client port: whether it writes, and how much of the cluster it concerns.
///
/// Readonly proxies, namespaces and retries all decide from this table. A route that is not listed is treated as a write that may
/// touch any key. Tests fail when a member serves an RPC or a route that is missing here.
package enum RouteTable {
  package enum Effect: Sendable {
    /// For an HTTP route this applies to GET and HEAD. Every other method writes.
    case reads
    /// The request message decides. `ReadOnlyRules.onlyReads` has the rule for each of these RPCs.
    case dependsOnRequest
    case writes
    /// Changes no data, but makes the member profile itself or reveals its command line. Readonly proxies refuse it.
    case debugs
    /// Can destroy the data of a member. No proxy forwards it.
    case recovers
  }

  package enum Scope: Sendable {
    /// The proxy confines it to a namespace, or it concerns no keys at all.
    case namespace
    /// It shows or changes state that all namespaces share.
    case cluster
    /// It reaches keys or prefixes of other namespaces, or the v2 keys, which no namespace contains.
    case allKeys
  }

  package typealias Entry = (effect: Effect, scope: Scope)

  /// By gRPC path. The JSON gateway's routes have the entries of their RPCs.
  package static let calls: [String: Entry] = [
    "/etcdserverpb.KV/Range": (.reads, .namespace),
    "/etcdserverpb.KV/RangeStream": (.reads, .namespace),
    "/etcdserverpb.KV/Txn": (.dependsOnRequest, .namespace),
    "/etcdserverpb.KV/Put": (.writes, .namespace),
    "/etcdserverpb.KV/DeleteRange": (.writes, .namespace),
    "/etcdserverpb.KV/Compact": (.writes, .cluster),
    "/etcdserverpb.Watch/Watch": (.reads, .namespace),

    "/etcdserverpb.Lease/LeaseTimeToLive": (.reads, .namespace),
    "/etcdserverpb.Lease/LeaseLeases": (.reads, .namespace),
    "/etcdserverpb.Lease/LeaseGrant": (.writes, .namespace),
    "/etcdserverpb.Lease/LeaseRevoke": (.writes, .namespace),
    "/etcdserverpb.Lease/LeaseKeepAlive": (.writes, .namespace),

    "/etcdserverpb.Cluster/MemberList": (.reads, .namespace),
    // A member receives the whole store, and these replies list the members.
    "/etcdserverpb.Cluster/MemberAdd": (.writes, .allKeys),
    "/etcdserverpb.Cluster/MemberRemove": (.writes, .allKeys),
    "/etcdserverpb.Cluster/MemberUpdate": (.writes, .allKeys),
    "/etcdserverpb.Cluster/MemberPromote": (.writes, .allKeys),

    "/etcdserverpb.Maintenance/Status": (.reads, .namespace),
    // `etcdctl endpoint health` lists the alarms. An isolated namespace refuses the other actions.
    "/etcdserverpb.Maintenance/Alarm": (.dependsOnRequest, .namespace),
    "/etcdserverpb.Maintenance/Hash": (.reads, .cluster),
    "/etcdserverpb.Maintenance/HashKV": (.reads, .cluster),
    "/etcdserverpb.Maintenance/Snapshot": (.reads, .allKeys),
    "/etcdserverpb.Maintenance/Downgrade": (.dependsOnRequest, .cluster),
    "/etcdserverpb.Maintenance/Defragment": (.writes, .cluster),
    "/etcdserverpb.Maintenance/MoveLeader": (.writes, .cluster),

    // It issues a token, but changes no key, user or role, and no reader can do without it.
    "/etcdserverpb.Auth/Authenticate": (.reads, .namespace),
    "/etcdserverpb.Auth/AuthStatus": (.reads, .namespace),
    "/etcdserverpb.Auth/UserGet": (.reads, .cluster),
    "/etcdserverpb.Auth/UserList": (.reads, .cluster),
    "/etcdserverpb.Auth/RoleGet": (.reads, .allKeys),
    "/etcdserverpb.Auth/RoleList": (.reads, .cluster),
    "/etcdserverpb.Auth/AuthEnable": (.writes, .cluster),
    "/etcdserverpb.Auth/AuthDisable": (.writes, .cluster),
    "/etcdserverpb.Auth/UserAdd": (.writes, .cluster),
    "/etcdserverpb.Auth/UserDelete": (.writes, .cluster),
    "/etcdserverpb.Auth/UserChangePassword": (.writes, .cluster),
    "/etcdserverpb.Auth/UserGrantRole": (.writes, .cluster),
    "/etcdserverpb.Auth/UserRevokeRole": (.writes, .cluster),
    "/etcdserverpb.Auth/RoleAdd": (.writes, .cluster),
    "/etcdserverpb.Auth/RoleDelete": (.writes, .cluster),
    "/etcdserverpb.Auth/RoleGrantPermission": (.writes, .cluster),
    "/etcdserverpb.Auth/RoleRevokePermission": (.writes, .cluster),

    "/v3electionpb.Election/Leader": (.reads, .namespace),
    "/v3electionpb.Election/Observe": (.reads, .namespace),
    "/v3electionpb.Election/Campaign": (.writes, .namespace),
    "/v3electionpb.Election/Proclaim": (.writes, .namespace),
    "/v3electionpb.Election/Resign": (.writes, .namespace),
    "/v3lockpb.Lock/Lock": (.writes, .namespace),
    "/v3lockpb.Lock/Unlock": (.writes, .namespace),

    "/grpc.health.v1.Health/Check": (.reads, .namespace),
    "/grpc.health.v1.Health/List": (.reads, .namespace),
    "/grpc.health.v1.Health/Watch": (.reads, .namespace),
  ]

  /// By decoded path. An entry that ends in `/*` covers the paths below it that have no entry of their own.
  package static let pages: [String: Entry] = [
    "/version": (.reads, .namespace),
    "/history": (.reads, .namespace),
    "/metrics": (.reads, .namespace),
    "/health": (.reads, .namespace),
    "/livez": (.reads, .namespace),
    "/livez/*": (.reads, .namespace),
    "/readyz": (.reads, .namespace),
    "/readyz/*": (.reads, .namespace),
    "/proxy/health": (.reads, .namespace),
    "/proxy/metrics": (.reads, .namespace),
    "/proxy/tenants": (.reads, .namespace),
    "/v2/config/local/proxy": (.reads, .namespace),

    "/v2/keys": (.reads, .allKeys),
    "/v2/keys/*": (.reads, .allKeys),
    "/v2/machines": (.reads, .cluster),
    "/v2/members": (.reads, .cluster),
    "/v2/members/*": (.reads, .cluster),
    "/v2/stats/self": (.reads, .cluster),
    "/v2/stats/leader": (.reads, .cluster),
    "/v2/stats/store": (.reads, .cluster),
    "/v2/auth/enable": (.reads, .cluster),
    "/v2/auth/users": (.reads, .allKeys),
    "/v2/auth/users/*": (.reads, .allKeys),
    "/v2/auth/roles": (.reads, .allKeys),
    "/v2/auth/roles/*": (.reads, .allKeys),
    // At a discovery service, even a GET creates a token.
    "/new": (.writes, .allKeys),
    discoveryToken: (.reads, .allKeys),

    "/": (.reads, .namespace),
    "/console/*": (.reads, .namespace),
    "/console/user": (.reads, .namespace),
    "/console/activity": (.reads, .cluster),
    "/console/load": (.reads, .allKeys),
    "/console/space": (.reads, .allKeys),
    "/console/locks": (.reads, .allKeys),
    "/console/clients": (.reads, .allKeys),
    "/console/deleted": (.reads, .allKeys),
    "/status": (.reads, .cluster),
    "/status/cluster": (.reads, .cluster),
    "/diagnosis": (.reads, .cluster),
    "/diagnosis/cluster": (.reads, .cluster),
    "/diagnosis/events": (.reads, .allKeys),
    "/diagnosis/revision": (.reads, .namespace),

    "/cluster": (.reads, .cluster),
    "/cluster/init": (.writes, .cluster),
    "/cluster/peer-port": (.recovers, .cluster),
    "/cluster/recovery": (.recovers, .cluster),
    "/cluster/size": (.writes, .cluster),
    "/config/local/log": (.writes, .cluster),
    "/debug/vars": (.debugs, .cluster),
    "/debug/pprof": (.debugs, .cluster),
    "/debug/pprof/*": (.debugs, .cluster),
    "/debug/requests": (.debugs, .allKeys),
    "/debug/events": (.debugs, .allKeys),
    "/debug/top": (.debugs, .allKeys),
  ]

  /// Stands for a token of a discovery service, and the keys below it.
  private static let discoveryToken: String = "/TOKEN/*"

  /// The entry of a decoded path; nil for an unknown one. A path with `..` is unknown, because a member or a load balancer may resolve
  /// it to any other route.
  package static func entry(page path: String) -> Entry? {
    if let entry = pages[path] { return entry }
    let segments: [Substring.UTF8View] = path[...].utf8.split(
      separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    guard segments.count > 1, segments[0].isEmpty, !segments.contains(where: { $0.elementsEqual("..".utf8) })
    else { return nil }
    var parent: String = ""
    // No entry is deeper than three segments.
    for segment in segments.dropFirst().dropLast().prefix(3) {
      parent += "/" + Substring(segment)
      if parent != "/TOKEN", let entry = pages[parent + "/*"] { return entry }
    }
    let isToken: Bool = segments[1].count == 32 && segments[1].allSatisfy("0123456789abcdef".utf8.contains)
    return isToken ? pages[discoveryToken] : nil
  }
}
