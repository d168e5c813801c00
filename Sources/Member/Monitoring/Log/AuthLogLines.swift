import EtcdBase
import EtcdWire

/// One change of users or roles, in both formats of the log. Audits look for these lines, so their words are etcd's.
/// As etcd 3.4: auth/store.go.
struct AuthLogLine {
  let text: String
  let zap: ZapLine

  private init(_ text: String, _ zap: ZapLine) {
    self.text = text
    self.zap = zap
  }

  private init(user: String, _ text: String, _ message: String) {
    self.init(text + user, ZapLine(.info, message, LogField("user-name", user)))
  }

  /// Writes the line of an applied entry; nothing if it changed neither users nor roles.
  static func write(_ entry: Entry, to log: Log) {
    guard let body = entry.request?.body, let line = AuthLogLine(body) else { return }
    log(.notice, line.text, zap: line.zap)
  }

  /// Nil if the request changes neither users nor roles.
  init?(_ body: InternalRaftRequest.Body) {
    switch body {
    case .authUserAdd(let request): self.init(user: request.name, "added a new user: ", "added a user")
    case .authUserDelete(let request): self.init(user: request.name, "deleted a user: ", "deleted a user")
    case .authUserChangePassword(let request):
      self.init(user: request.name, "changed a password of a user: ", "changed a password of a user")
    case .authUserGrantRole(let request):
      self.init(
        "granted role \(request.role) to user \(request.user)",
        ZapLine(
          .info, "granted a role to a user", LogField("user-name", request.user),
          LogField("added-role-name", request.role)))
    case .authUserRevokeRole(let request):
      self.init(
        "revoked role \(request.role) from user \(request.name)",
        ZapLine(
          .info, "revoked a role from a user", LogField("user-name", request.name),
          LogField("revoked-role-name", request.role)))
    case .authRoleAdd(let request):
      self.init(
        "Role \(request.name) is created",
        ZapLine(.info, "created a role", LogField("role-name", request.name)))
    case .authRoleDelete(let request):
      self.init(
        "deleted role \(request.role)", ZapLine(.info, "deleted a role", LogField("role-name", request.role)))
    case .authRoleGrantPermission(let request):
      let permission = request.perm ?? Permission()
      let kind = ["READ", "WRITE", "READWRITE"]
      let number = Int(permission.permType.rawValue)
      let name = kind.indices.contains(number) ? kind[number] : String(number)
      self.init(
        "role \(request.name)'s permission of key \(String(utf8: permission.key)) is updated as \(name)",
        ZapLine(
          .info, "granted/updated a permission to a user", LogField("user-name", request.name),
          LogField("permission-name", name)))
    case .authRoleRevokePermission(let request):
      self.init(
        "revoked key \(String(utf8: request.key)) from role \(request.role)",
        ZapLine(
          .info, "revoked a permission on range", LogField("role-name", request.role),
          LogField("key", String(utf8: request.key)), LogField("range-end", String(utf8: request.rangeEnd))))
    default: return nil
    }
  }
}
