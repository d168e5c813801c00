import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

// Changes of roles. As etcd 3.4: auth/store.go.

extension AuthStore {
  func addRole(_ request: AuthRoleAddRequest) throws(RPCStatus) -> AuthRoleAddResponse {
    if request.name.isEmpty { throw .roleEmpty }
    if roles[Key(request.name)] != nil { throw .roleExists }
    put(AuthRole(name: request.name.bytes))
    advance()
    return AuthRoleAddResponse()
  }

  /// The role is removed from its users too.
  func deleteRole(_ request: AuthRoleDeleteRequest) throws(RPCStatus) -> AuthRoleDeleteResponse {
    if isEnabled, request.role == Self.root { throw .invalidAuthManagement }
    let key = Key(request.role)
    guard roles.removeValue(forKey: key) != nil else { throw .roleNotFound }
    backend.delete(.authRoles, key.bytes)
    let restricted: [Key] = holders(of: request.role)
    for user in users.values {
      var record = user.record
      if record.removeRole(request.role) { put(record) }
    }
    advance(restricting: restricted)
    return AuthRoleDeleteResponse()
  }

  private func holders(of role: String) -> [Key] {
    users.compactMap { $0.value.record.hasRole(role) ? $0.key : nil }
  }

  func role(_ request: AuthRoleGetRequest) throws(RPCStatus) -> AuthRoleGetResponse {
    guard let role = roles[Key(request.role)] else { throw .roleNotFound }
    return AuthRoleGetResponse(perm: role.keyPermission)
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
    guard var role = roles[Key(request.name)] else { throw .roleNotFound }
    let first = role.keyPermission.firstIndex { $0.key == permission.key }
    var takesAway: Bool = false
    if let first, role.keyPermission[first].rangeEnd == permission.rangeEnd {
      takesAway = permission.permType != role.keyPermission[first].permType && permission.permType != .readwrite
      role.keyPermission[first].permType = permission.permType
    } else {
      // Insert it behind the permissions with the same key.
      let place = role.keyPermission.firstIndex { compareBytes($0.key, permission.key) > 0 }
      role.keyPermission.insert(permission, at: place ?? role.keyPermission.count)
    }
    put(role)
    advance(restricting: takesAway ? holders(of: request.name) : [])
    return AuthRoleGrantPermissionResponse()
  }

  func revokePermission(
    _ request: AuthRoleRevokePermissionRequest
  ) throws(RPCStatus) -> AuthRoleRevokePermissionResponse {
    guard var role = roles[Key(request.role)] else { throw .roleNotFound }
    let before = role.keyPermission.count
    role.keyPermission.removeAll { $0.key == request.key && $0.rangeEnd == request.rangeEnd }
    if role.keyPermission.count == before { throw .permissionNotGranted }
    put(role)
    advance(restricting: holders(of: request.role))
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
