import EtcdWire

/// Log entries, by the releases that can read them. A member of Go's etcd ends at an entry that it cannot read, again at each start.
package enum EntryKind: CaseIterable, Sendable {
  /// Keys, leases, alarms, roles, changes of members.
  case common
  /// A request of the v2 API, or the removal of its expired keys.
  case v2Keys
  /// A member's attributes or the cluster version, as a v2 request.
  case v2Membership
  /// The requests 1013 and 1300 to 1302.
  case since35
  /// A new password as its hash, in base64.
  case passwordHash

  /// Whether members of a release apply such an entry as all others do.
  package func isRead(by release: MemberRelease) -> Bool {
    guard release.isGo else { return true }
    let minor: SemanticVersion = release.version.clusterVersion
    switch self {
    case .common: return true
    case .v2Keys: return minor < .v36
    case .v2Membership: return minor <= .v36
    case .since35, .passwordHash: return minor > .v34
    }
  }

  /// As messages name it.
  package var name: String {
    switch self {
    case .common: "requests of the v3 API"
    case .v2Keys: "writes of the v2 API"
    case .v2Membership: "v2 requests about members"
    case .since35: "requests that came with etcd 3.5"
    case .passwordHash: "hashed passwords"
    }
  }
}

extension EntryKind {
  /// The form of a password is not visible here. `ClusterReleases.logsOnlyPasswordHash` chooses it before the request is made.
  package init(_ body: InternalRaftRequest.Body) {
    // No default: a new request must be given its kind.
    switch body {
    case .v2(let request): self = EntryKind(request)
    case .authStatus, .clusterVersionSet, .clusterMemberAttrSet, .downgradeInfoSet: self = .since35
    case .range, .put, .deleteRange, .txn, .compaction, .leaseGrant, .leaseRevoke, .alarm, .leaseCheckpoint,
      .authEnable, .authDisable, .authenticate, .authUserAdd, .authUserDelete, .authUserGet,
      .authUserChangePassword, .authUserGrantRole, .authUserRevokeRole, .authUserList, .authRoleList,
      .authRoleAdd, .authRoleDelete, .authRoleGet, .authRoleGrantPermission, .authRoleRevokePermission:
      self = .common
    }
  }

  /// As etcd 3.6: etcdserver/apply_v2.go, v2ToV3Request.
  package init(_ request: V2Request) {
    let isAboutMembers: Bool =
      request.path == MembershipPath.version || MembershipPath.attributesOwner(request.path) != nil
    self = request.method == "PUT" && isAboutMembers ? .v2Membership : .v2Keys
  }

  package init(_ entry: Entry) {
    self = .common
    // Nearly all entries begin with one of the fields 3 to 11, and need not be decoded.
    guard entry.type == .normal, let data = entry.data, let tag = data.first, !(3...11).contains(tag >> 3)
    else {
      return
    }
    if let request = try? InternalRaftRequest(decoding: data) {
      if let body = request.body { self = EntryKind(body) }
    } else if let request = try? V2Request(decoding: data) {
      self = EntryKind(request)
    }
  }
}
