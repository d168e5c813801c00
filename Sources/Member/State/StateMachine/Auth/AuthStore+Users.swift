import EtcdBackend
import EtcdBase
import EtcdWire

// Changes of users. As etcd 3.4: auth/store.go.

extension AuthStore {
  func addUser(_ request: AuthUserAddRequest) throws(RPCStatus) -> AuthUserAddResponse {
    if request.name.isEmpty { throw .userEmpty }
    let key = Key(request.name)
    if users[key] != nil { throw .userExists }
    // etcd stores options even if none were given.
    let options = request.options ?? UserAddOptions()
    var record = AuthUser(name: key.bytes, options: options)
    if !options.noPassword { record.password = hash(request.password, request.hashedPassword) }
    putWithNewPassword(record)
    return AuthUserAddResponse()
  }

  func deleteUser(_ request: AuthUserDeleteRequest) throws(RPCStatus) -> AuthUserDeleteResponse {
    if isEnabled, request.name == Self.root { throw .invalidAuthManagement }
    let key = Key(request.name)
    guard users.removeValue(forKey: key) != nil else { throw .userNotFound }
    backend.delete(.authUsers, key.bytes)
    advance(restricting: [key])
    tokens.forget(user: request.name)
    return AuthUserDeleteResponse()
  }

  func changePassword(_ request: AuthUserChangePasswordRequest) throws(RPCStatus)
    -> AuthUserChangePasswordResponse
  {
    guard var record = users[Key(request.name)]?.record else { throw .userNotFound }
    record.password = hash(request.password, request.hashedPassword)
    putWithNewPassword(record, restricting: [Key(request.name)])
    tokens.forget(user: request.name)
    return AuthUserChangePasswordResponse()
  }

  private func putWithNewPassword(_ record: AuthUser, restricting restricted: [Key] = []) {
    put(record)
    advance(restricting: restricted)
    users[Key(record.name)]?.passwordSetAt = revision
  }

  /// Returns the hash in the request, which is in base64 from 3.5 on. Members of 3.4 send the password itself, as clear text
  /// in the log, and each member hashes it with its own salt.
  private func hash(_ password: String, _ ready: String) -> Bytes {
    // Earlier logs of ours have it as it is. Its first letter is none of base64.
    if !ready.isEmpty { return (try? Base64.decode(ready)) ?? ready.bytes }
    // The other members have applied the entry, and later entries build on it. No password matches an empty hash.
    return hashPassword(password) ?? []
  }

  func user(_ request: AuthUserGetRequest) throws(RPCStatus) -> AuthUserGetResponse {
    guard let user = users[Key(request.name)] else { throw .userNotFound }
    return AuthUserGetResponse(roles: user.record.roles)
  }

  func listUsers() -> AuthUserListResponse {
    AuthUserListResponse(users: users.keys.sorted().map { String(utf8: $0.bytes) })
  }

  // MARK: Their roles

  /// The role `root` can be granted without existing.
  func grantRole(_ request: AuthUserGrantRoleRequest) throws(RPCStatus) -> AuthUserGrantRoleResponse {
    guard var record = users[Key(request.user)]?.record else { throw .userNotFound }
    if request.role != Self.root, roles[Key(request.role)] == nil { throw .roleNotFound }
    if record.hasRole(request.role) { return AuthUserGrantRoleResponse() }
    record.roles.append(request.role)
    record.roles.sort(by: precedes)
    put(record)
    advance()
    return AuthUserGrantRoleResponse()
  }

  func revokeRole(_ request: AuthUserRevokeRoleRequest) throws(RPCStatus) -> AuthUserRevokeRoleResponse {
    if isEnabled, request.name == Self.root, request.role == Self.root { throw .invalidAuthManagement }
    guard var record = users[Key(request.name)]?.record else { throw .userNotFound }
    guard record.removeRole(request.role) else { throw .roleNotGranted }
    put(record)
    advance(restricting: [Key(request.name)])
    return AuthUserRevokeRoleResponse()
  }
}

extension AuthUser {
  func hasRole(_ role: String) -> Bool { roles.contains { $0.utf8.elementsEqual(role.utf8) } }

  /// False if the user did not have the role.
  mutating func removeRole(_ role: String) -> Bool {
    let before = roles.count
    roles.removeAll { $0.utf8.elementsEqual(role.utf8) }
    return roles.count != before
  }
}
