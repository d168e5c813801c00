import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

// Changes of roles. As etcd 3.4: auth/store.go.

extension AuthStore {
  func addRole(_ request: AuthRoleAddRequest) throws(RPCStatus) -> AuthRoleAddResponse {
    if request.name.isEmpty { throw .roleEmpty }
    if roles[Key(request.name)] != nil { throw .roleExists }
    put(Role(AuthRole(name: request.name.bytes), changedAt: revision + 1))
    advance()
    return AuthRoleAddResponse()
  }

  /// The role is removed from its users too.
  func deleteRole(_ request: AuthRoleDeleteRequest) throws(RPCStatus) -> AuthRoleDeleteResponse {
    if isEnabled, request.role == Self.root { throw .invalidAuthManagement }
    let key = Key(request.role)
    guard roles.removeValue(forKey: key) != nil else { throw .roleNotFound }
    backend.delete(.authRoles, key.bytes)
    let restricted: [Key] = users(withRole: key)
    for name in restricted {
      if var record = users[name]?.record, record.removeRole(request.role) { put(record) }
      removeHolder(name, of: request.role)
    }
    advance(restricting: restricted.map(AccessLoss.user))
    return AuthRoleDeleteResponse()
  }

  func role(_ request: AuthRoleGetRequest) throws(RPCStatus) -> AuthRoleGetResponse {
    guard let role = roles[Key(request.role)] else { throw .roleNotFound }
    return AuthRoleGetResponse(perm: role.record.keyPermission)
  }

  func listRoles() -> AuthRoleListResponse {
    AuthRoleListResponse(roles: roles.keys.sorted().map { String(utf8: $0.bytes) })
  }

  // MARK: Their permissions

  /// Adds a permission, or changes the type of the one with the same range. Only the first permission with this key is
  /// compared, as in etcd: all members must store the same.
  func grantPermission(
    _ request: AuthRoleGrantPermissionRequest
  ) throws(RPCStatus) -> AuthRoleGrantPermissionResponse {
    let permission: Permission = try request.validPermission()
    guard let role = roles[Key(request.name)] else { throw .roleNotFound }
    let places: [Int] = role.places(ofKey: permission.key)
    var takesAway: Bool = false
    if let first = places.first, role.record.keyPermission[first].rangeEnd == permission.rangeEnd {
      let former: Permission.Kind = role.record.keyPermission[first].permType
      takesAway = permission.permType != former && permission.permType != .readwrite
      role.replace(first..<first + 1, with: permission)
    } else {
      let behind: Int = role.place(behindKey: permission.key)
      role.replace(behind..<behind, with: permission)
    }
    put(role)
    advance(restricting: takesAway ? [.role(Key(request.name))] : [])
    return AuthRoleGrantPermissionResponse()
  }

  func revokePermission(
    _ request: AuthRoleRevokePermissionRequest
  ) throws(RPCStatus) -> AuthRoleRevokePermissionResponse {
    guard let role = roles[Key(request.role)] else { throw .roleNotFound }
    let places: [Int] = role.places(ofKey: request.key).filter {
      role.record.keyPermission[$0].rangeEnd == request.rangeEnd
    }
    if places.isEmpty { throw .permissionNotGranted }
    for place in places.reversed() { role.replace(place..<place + 1, with: nil) }
    put(role)
    advance(restricting: [.role(Key(request.role))])
    return AuthRoleRevokePermissionResponse()
  }
}

extension AuthRoleGrantPermissionRequest {
  /// Refuses a range without a key, as etcd does since 3.4.25.
  package func validPermission() throws(RPCStatus) -> Permission {
    guard let perm else { throw .permissionNotGiven }
    guard KeyIntervals.Interval(key: perm.key, rangeEnd: perm.rangeEnd) != nil else {
      throw .invalidAuthManagement
    }
    return perm
  }
}
