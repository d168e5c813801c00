import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdTLS
import EtcdWire

/// Parses and validates the file of `auth apply`. Errors name the line, and never contain a password.
struct AuthFileReader {
  typealias ReadFile = (_ path: String) -> (bytes: Bytes, failure: String?)

  /// bcrypt accepts no more.
  private static let passwordBytes: Int = 72
  private let path: String
  private let readFile: ReadFile

  static func read(_ path: String, readFile: @escaping ReadFile) throws(Failure) -> AuthFile {
    let (bytes, failure) = readFile(path)
    if let failure { throw Failure(.error, failure) }
    do throws(YAMLFailure) {
      return try AuthFileReader(path: path, readFile: readFile).file(.root(of: bytes))
    } catch {
      throw Failure(.error, "\(path): \(error.text)")
    }
  }

  private func file(_ root: YAMLNode) throws(YAMLFailure) -> AuthFile {
    let top = try root.fields(["enabled", "roles", "users"])
    var file = AuthFile(isEnabled: try top["enabled"]?.flag())
    var (roles, users): (Set<AuthName>, Set<AuthName>) = ([], [])
    for node in try top["roles"]?.items() ?? [] {
      let role = try role(node)
      guard roles.insert(role.name).inserted else { throw node.problem("the role \(role.name) appears twice") }
      file.roles.append(role)
    }
    for node in try top["users"]?.items() ?? [] {
      let user = try user(node)
      guard users.insert(user.name).inserted else { throw node.problem("the user \(user.name) appears twice") }
      file.users.append(user)
    }
    return file
  }

  // MARK: Roles

  private func role(_ node: YAMLNode) throws(YAMLFailure) -> AuthFile.Role {
    let fields = try node.fields(["name", "permissions"])
    guard let name = fields["name"] else { throw node.problem("a role needs a name") }
    var role = AuthFile.Role(name: AuthName(try name.text()), permissions: [])
    for item in try fields["permissions"]?.items() ?? [] {
      guard role.name != .root else { throw item.problem("the role root always has all permissions") }
      let permission = try permission(item)
      guard !role.permissions.contains(where: permission.hasRange) else {
        throw item.problem("the role has a permission for these keys already; use one of type readwrite")
      }
      role.permissions.append(permission)
    }
    return role
  }

  private func permission(_ node: YAMLNode) throws(YAMLFailure) -> Permission {
    let fields = try node.fields(["type", "key", "range-end", "prefix", "from-key"])
    let kinds: [String: Permission.Kind] = ["read": .read, "write": .write, "readwrite": .readwrite]
    guard let kind = kinds[fields["type"]?.value.string?.lowercased() ?? ""] else {
      throw (fields["type"] ?? node).problem("type must be read, write or readwrite")
    }
    let range: (key: Bytes, end: Bytes)
    switch (fields["key"], fields["range-end"], fields["prefix"], fields["from-key"]) {
    case (let key?, nil, nil, nil): range = (try key.text().bytes, [])
    case (let key?, let end?, nil, nil):
      range = (try key.text().bytes, try end.text().bytes)
      guard range.end == RangeEnd.open || range.key.lexicographicallyPrecedes(range.end) else {
        throw end.problem("range-end must sort after key")
      }
    case (nil, nil, let prefix?, nil):
      range = RangeEnd.range(ofPrefix: try prefix.text(mayBeEmpty: true).bytes)
    case (nil, nil, nil, let key?): range = (try key.text().bytes, RangeEnd.open)
    default:
      throw node.problem(
        "a permission needs exactly one of prefix, from-key and key; only key can have a range-end")
    }
    return Permission(permType: kind, key: range.key, rangeEnd: range.end)
  }

  // MARK: Users

  private func user(_ node: YAMLNode) throws(YAMLFailure) -> AuthFile.User {
    let fields = try node.fields(["name", "password-file", "no-password", "roles"])
    guard let name = fields["name"] else { throw node.problem("a user needs a name") }
    var user = AuthFile.User(
      name: AuthName(try name.text()), roles: [], place: "\(path): line \((fields["roles"] ?? node).line)")
    guard try (fields["no-password"]?.flag() == true) == (fields["password-file"] == nil) else {
      throw node.problem("the user \(user.name) needs either password-file or no-password: true")
    }
    if let file = fields["password-file"] { user.password = try password(file) }
    for item in try fields["roles"]?.items() ?? [] {
      let role = AuthName(try item.text())
      if !user.roles.contains(role) { user.roles.append(role) }
    }
    guard user.name != .root || user.roles.contains(.root) else {
      throw (fields["roles"] ?? node).problem("the user root must have the role root")
    }
    return user
  }

  private func password(_ node: YAMLNode) throws(YAMLFailure) -> Secret {
    let given = try node.text()
    let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
    let (content, failure) = readFile(given.hasPrefix("/") ? given : directory + given)
    if let failure { throw node.problem(failure) }
    let password = Secret(content)
    guard (1...Self.passwordBytes).contains(password.bytes.count) else {
      throw node.problem("the password in \(given) must have 1 to \(Self.passwordBytes) bytes")
    }
    guard String(validating: password.bytes, as: UTF8.self) != nil,
      !password.bytes.contains(where: "\0\r\n".utf8.contains)
    else {
      throw node.problem("the password in \(given) must be one line of UTF-8 text")
    }
    return password
  }
}
