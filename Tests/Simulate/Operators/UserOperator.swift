import EtcdBase
import EtcdWire

/// Enables authentication, and keeps changing users, roles and permissions. New users often get the names of deleted ones.
final class UserOperator {
  private let caller: Caller = Caller("the administrator", user: "root") {
    !$0.traits.isReadOnly && $0.traits.namespace.isEmpty
  }

  private let tokens: TokenClient = TokenClient()

  func run() {
    while world.hasTraffic, !world.nemesis.isHealed {
      if !setUp() {
        for _ in 0...chance.below(12) {
          caller.wait(atMost: chance.span(upTo: .milliseconds(100)))
          tokens.step()
        }
        change()
        // The endpoint may not know of the change yet.
        tokens.repeatRequest()
      }
      caller.wait(atMost: .milliseconds(20))
    }
    caller.disconnect()
    tokens.disconnect()
  }

  private var access: Access { truth.state.access }

  /// All these responses have only a header, or their content does not matter.
  private func send(_ method: String, _ request: some WireMessage) {
    let (reply, _): (Reply<AuthEnableResponse>, _) = caller.call("Auth/" + method, request)
    if let failure = reply.failure { caller.recover(from: failure) } else { counts.add("changes of users") }
  }

  /// Returns false if nothing is missing.
  private func setUp() -> Bool {
    if access.users["root"] == nil {
      send("UserAdd", AuthUserAddRequest(name: "root", password: "root"))
    } else if !access.isRoot("root") {
      send("UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root"))
    } else if let role = ["all", "some"].first(where: { access.roles[$0] == nil }) {
      send("RoleAdd", AuthRoleAddRequest(name: role))
      grantPermission(to: role)
    } else if access.users.count < 3 {
      addUser("user\(chance.below(3))")
    } else {
      return false
    }
    return true
  }

  private func addUser(_ name: String) {
    send("UserAdd", AuthUserAddRequest(name: name, password: name))
    send("UserGrantRole", AuthUserGrantRoleRequest(user: name, role: chance.among("all", "all", "some")))
  }

  private func range(of role: String) -> (start: Bytes, end: Bytes) {
    role == "all" ? ("/".bytes, "0".bytes) : (Keys.all.start, Keys.key(5))
  }

  private func grantPermission(to role: String) {
    let permission = Permission(
      permType: chance.oneIn(6) ? chance.among(.read, .write) : .readwrite, key: range(of: role).start,
      rangeEnd: range(of: role).end)
    send("RoleGrantPermission", AuthRoleGrantPermissionRequest(name: role, perm: permission))
  }

  private func change() {
    guard let user = chance.pick(access.users.keys.sorted().filter { $0 != "root" }) else { return }
    guard access.isEnabled || chance.oneIn(2) else { return send("AuthEnable", AuthEnableRequest()) }
    if let role = ["all", "some"].first(where: { access.roles[$0]?.isEmpty == true }), chance.oneIn(2) {
      return grantPermission(to: role)
    }
    let role = chance.among("all", "some")
    switch chance.below(50) {
    case 34 where world.plan.disablesAuthentication, 40..<44 where world.plan.disablesAuthentication:
      send("AuthDisable", AuthDisableRequest())
    case ..<6, 40..<44:
      send("UserDelete", AuthUserDeleteRequest(name: user))
      if chance.oneIn(2) { addUser(user) }
    case ..<12: send("UserChangePassword", AuthUserChangePasswordRequest(name: user, password: user))
    case ..<14: send("UserChangePassword", AuthUserChangePasswordRequest(name: "root", password: "root"))
    case ..<20: send("UserGrantRole", AuthUserGrantRoleRequest(user: user, role: role))
    case ..<23: send("UserRevokeRole", AuthUserRevokeRoleRequest(name: user, role: role))
    case ..<31: grantPermission(to: role)
    case ..<33, 44...:
      send(
        "RoleRevokePermission",
        AuthRoleRevokePermissionRequest(role: role, key: range(of: role).start, rangeEnd: range(of: role).end))
    case 33: send("RoleDelete", AuthRoleDeleteRequest(role: role))

    case 35: send("UserGet", AuthUserGetRequest(name: user))
    case 36: send("RoleGet", AuthRoleGetRequest(role: role))
    case 37: send("UserList", AuthUserListRequest())
    case 38: send("RoleList", AuthRoleListRequest())
    default: send("AuthStatus", AuthStatusRequest())
    }
  }
}
