import SwiftProtobuf

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

extension Etcd {
  /// What a role may do with a range of keys.
  public struct Permission: Hashable, Sendable {
    /// The kind of access.
    public enum Access: Sendable {
      /// Reads and watches.
      case read
      /// Puts and deletions.
      case write
      /// Both.
      case readWrite
    }

    /// The kind of access.
    public let access: Access
    /// The keys, as the cluster stores them, without regard to the client's namespace.
    public let range: KeyRange

    /// Creates a permission.
    public init(_ access: Access, _ range: KeyRange) {
      self.access = access
      self.range = range
    }
  }

  /// The administration of users and roles. While authentication is enabled, it requires the role `root`.
  public struct Auth: Sendable {
    let etcd: Etcd

    /// Enables authentication. The user `root` must exist and have the role `root`.
    public func enable() async throws { try await change("AuthEnable", Etcdserverpb_AuthEnableRequest()) }

    /// Disables authentication.
    public func disable() async throws { try await change("AuthDisable", Etcdserverpb_AuthDisableRequest()) }

    /// Returns whether authentication is enabled. This requires etcd 3.5 or later.
    public func isEnabled() async throws -> Bool {
      try await query("AuthStatus", Etcdserverpb_AuthStatusRequest(), Etcdserverpb_AuthStatusResponse.self)
        .enabled
    }

    /// Adds a user. A user without a password authenticates with a client certificate.
    public func addUser(_ name: String, password: String?) async throws {
      try await change(
        "UserAdd",
        Etcdserverpb_AuthUserAddRequest.with {
          ($0.name, $0.password, $0.options.noPassword) = (try checked(name), password ?? "", password == nil)
        })
    }

    /// Deletes a user.
    public func deleteUser(_ name: String) async throws {
      try await change("UserDelete", Etcdserverpb_AuthUserDeleteRequest.with { $0.name = try checked(name) })
    }

    /// Changes the password of a user.
    public func changePassword(of user: String, to password: String) async throws {
      try await change(
        "UserChangePassword",
        Etcdserverpb_AuthUserChangePasswordRequest.with {
          ($0.name, $0.password) = (try checked(user), password)
        })
    }

    /// Returns the names of all users.
    public func users() async throws -> [String] {
      try await query("UserList", Etcdserverpb_AuthUserListRequest(), Etcdserverpb_AuthUserListResponse.self)
        .users
    }

    /// Returns the roles of a user.
    public func roles(of user: String) async throws -> [String] {
      try await query(
        "UserGet", Etcdserverpb_AuthUserGetRequest.with { $0.name = try checked(user) },
        Etcdserverpb_AuthUserGetResponse.self
      ).roles
    }

    /// Gives a role to a user.
    public func grantRole(_ role: String, to user: String) async throws {
      try await change(
        "UserGrantRole",
        Etcdserverpb_AuthUserGrantRoleRequest.with { ($0.user, $0.role) = (try checked(user), role) })
    }

    /// Takes a role from a user.
    public func revokeRole(_ role: String, from user: String) async throws {
      try await change(
        "UserRevokeRole",
        Etcdserverpb_AuthUserRevokeRoleRequest.with { ($0.name, $0.role) = (try checked(user), role) })
    }

    /// Adds a role without permissions.
    public func addRole(_ name: String) async throws {
      try await change("RoleAdd", Etcdserverpb_AuthRoleAddRequest.with { $0.name = name })
    }

    /// Deletes a role, and takes it from all users.
    public func deleteRole(_ name: String) async throws {
      try await change("RoleDelete", Etcdserverpb_AuthRoleDeleteRequest.with { $0.role = name })
    }

    /// Returns the names of all roles.
    public func roles() async throws -> [String] {
      try await query("RoleList", Etcdserverpb_AuthRoleListRequest(), Etcdserverpb_AuthRoleListResponse.self)
        .roles
    }

    /// Returns the permissions of a role.
    public func permissions(of role: String) async throws -> [Permission] {
      try await query(
        "RoleGet", Etcdserverpb_AuthRoleGetRequest.with { $0.role = role },
        Etcdserverpb_AuthRoleGetResponse.self
      ).perm.map {
        Permission(
          $0.permType == .read ? .read : $0.permType == .write ? .write : .readWrite,
          KeyRange(key: $0.key, end: $0.rangeEnd))
      }
    }

    /// Gives a permission to a role. It replaces an earlier permission for the same range.
    public func grantPermission(_ permission: Permission, to role: String) async throws {
      var request = Etcdserverpb_AuthRoleGrantPermissionRequest.with { $0.name = role }
      (request.perm.key, request.perm.rangeEnd) = try KeySpace().encode(permission.range)
      request.perm.permType =
        permission.access == .read ? .read : permission.access == .write ? .write : .readwrite
      try await change("RoleGrantPermission", request)
    }

    /// Takes the permission for exactly this range from a role.
    public func revokePermission(on range: KeyRange, from role: String) async throws {
      var request = Etcdserverpb_AuthRoleRevokePermissionRequest.with { $0.role = role }
      (request.key, request.rangeEnd) = try KeySpace().encode(range)
      try await change("RoleRevokePermission", request)
    }

    /// The server's error for an empty name is the one for a missing token.
    private func checked(_ user: String) throws -> String {
      guard !user.isEmpty else { throw EtcdError(.invalidArgument, "a user name must not be empty") }
      return user
    }

    /// The responses to changes have nothing but a header.
    private func change<Request: Message>(_ method: String, _ request: Request) async throws {
      try await etcd.call(RPC<Request, Etcdserverpb_AuthEnableResponse>("Auth", method, .write), request)
    }

    private func query<Request: Message, Response: Message>(
      _ method: String, _ request: Request, _: Response.Type
    ) async throws -> Response {
      try await etcd.call(RPC("Auth", method, .repeatable), request)
    }
  }

  /// The administration of users and roles.
  public var auth: Auth { Auth(etcd: self) }
}
