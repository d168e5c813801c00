import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdWire

/// Parses and validates the file of `auth apply`. Errors name the line, and never contain a password.
struct AuthFileReader {
  typealias ReadFile = (_ path: String) -> (bytes: Bytes, failure: String?)

  /// A value, and the keys and indices that lead to it.
  private struct Node {
    let value: JSONValue
    let path: [String]
  }

  /// bcrypt accepts no more.
  private static let passwordBytes: Int = 72
  private let path: String
  private let document: YAMLDocument
  private let readFile: ReadFile

  static func read(_ path: String, readFile: @escaping ReadFile) throws(Failure) -> AuthFile {
    let (bytes, failure) = readFile(path)
    if let failure { throw Failure(.error, failure) }
    let document: YAMLDocument
    do throws(YAMLFailure) { document = try .read(strictly: bytes) } catch {
      throw Failure(.error, "\(path): \(error.text)")
    }
    return try AuthFileReader(path: path, document: document, readFile: readFile).file()
  }

  private func file() throws(Failure) -> AuthFile {
    let top = try fields(Node(value: document.root, path: []), ["enabled", "roles", "users"])
    var file = AuthFile(isEnabled: try flag(top["enabled"]))
    var (roles, users): (Set<AuthName>, Set<AuthName>) = ([], [])
    for node in try items(top["roles"]) {
      let role = try role(node)
      guard roles.insert(role.name).inserted else { throw problem(node, "the role \(role.name) appears twice") }
      file.roles.append(role)
    }
    for node in try items(top["users"]) {
      let user = try user(node)
      guard users.insert(user.name).inserted else { throw problem(node, "the user \(user.name) appears twice") }
      file.users.append(user)
    }
    return file
  }

  // MARK: Roles

  private func role(_ node: Node) throws(Failure) -> AuthFile.Role {
    let fields = try fields(node, ["name", "permissions"])
    guard let name = fields["name"] else { throw problem(node, "a role needs a name") }
    var role = AuthFile.Role(name: AuthName(try text(name)), permissions: [])
    for item in try items(fields["permissions"]) {
      guard role.name != .root else { throw problem(item, "the role root always has all permissions") }
      let permission = try permission(item)
      guard !role.permissions.contains(where: permission.hasRange) else {
        throw problem(item, "the role has a permission for these keys already; use one of type readwrite")
      }
      role.permissions.append(permission)
    }
    return role
  }

  private func permission(_ node: Node) throws(Failure) -> Permission {
    let fields = try fields(node, ["type", "key", "range-end", "prefix", "from-key"])
    let kinds: [String: Permission.Kind] = ["read": .read, "write": .write, "readwrite": .readwrite]
    guard let kind = kinds[fields["type"]?.value.string?.lowercased() ?? ""] else {
      throw problem(fields["type"] ?? node, "type must be read, write or readwrite")
    }
    let range: (key: Bytes, end: Bytes)
    switch (fields["key"], fields["range-end"], fields["prefix"], fields["from-key"]) {
    case (let key?, nil, nil, nil): range = (try text(key).bytes, [])
    case (let key?, let end?, nil, nil):
      range = (try text(key).bytes, try text(end).bytes)
      guard range.end == RangeEnd.open || range.key.lexicographicallyPrecedes(range.end) else {
        throw problem(end, "range-end must sort after key")
      }
    case (nil, nil, let prefix?, nil):
      range = RangeEnd.range(ofPrefix: try text(prefix, mayBeEmpty: true).bytes)
    case (nil, nil, nil, let key?): range = (try text(key).bytes, RangeEnd.open)
    default:
      throw problem(
        node, "a permission needs exactly one of prefix, from-key and key; only key can have a range-end")
    }
    return Permission(permType: kind, key: range.key, rangeEnd: range.end)
  }

  // MARK: Users

  private func user(_ node: Node) throws(Failure) -> AuthFile.User {
    let fields = try fields(node, ["name", "password-file", "no-password", "roles"])
    guard let name = fields["name"] else { throw problem(node, "a user needs a name") }
    var user = AuthFile.User(name: AuthName(try text(name)), roles: [], place: place(fields["roles"] ?? node))
    guard try (flag(fields["no-password"]) == true) == (fields["password-file"] == nil) else {
      throw problem(node, "the user \(user.name) needs either password-file or no-password: true")
    }
    if let file = fields["password-file"] { user.password = try password(file) }
    for item in try items(fields["roles"]) {
      let role = AuthName(try text(item))
      if !user.roles.contains(role) { user.roles.append(role) }
    }
    guard user.name != .root || user.roles.contains(.root) else {
      throw problem(fields["roles"] ?? node, "the user root must have the role root")
    }
    return user
  }

  private func password(_ node: Node) throws(Failure) -> String {
    let given = try text(node)
    let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
    var (bytes, failure) = readFile(given.hasPrefix("/") ? given : directory + given)
    if let failure { throw problem(node, failure) }
    while let last = bytes.last, "\r\n".utf8.contains(last) { bytes.removeLast() }
    guard (1...Self.passwordBytes).contains(bytes.count) else {
      throw problem(node, "the password in \(given) must have 1 to \(Self.passwordBytes) bytes")
    }
    guard let password = String(validating: bytes, as: UTF8.self),
      !bytes.contains(where: "\0\r\n".utf8.contains)
    else {
      throw problem(node, "the password in \(given) must be one line of UTF-8 text")
    }
    return password
  }

  // MARK: Values

  private func fields(_ node: Node, _ known: [String]) throws(Failure) -> [String: Node] {
    let expected = known.joined(separator: ", ")
    guard let members = node.value.members, !members.isEmpty else {
      throw problem(node, "expected a map with the keys \(expected)")
    }
    var fields: [String: Node] = [:]
    for member in members {
      let field = Node(value: member.value, path: node.path + [member.name])
      guard known.contains(member.name) else {
        throw problem(field, "unknown key \(goQuoted(member.name)); the keys are \(expected)")
      }
      fields[member.name] = field
    }
    return fields
  }

  private func items(_ node: Node?) throws(Failure) -> [Node] {
    // A file that ends after `users:` was probably truncated, and --prune would delete them all.
    guard let node, !node.value.isNull || node.path.count == 1 else { return [] }
    guard let values = node.value.array else { throw problem(node, "expected a list") }
    return values.enumerated().map { Node(value: $1, path: node.path + [String($0)]) }
  }

  private func text(_ node: Node, mayBeEmpty: Bool = false) throws(Failure) -> String {
    guard case .string(let text) = node.value else {
      throw problem(node, "expected a string; put the value in quotes")
    }
    guard mayBeEmpty || !text.isEmpty else { throw problem(node, "the value must not be empty") }
    return text
  }

  private func flag(_ node: Node?) throws(Failure) -> Bool? {
    guard let node else { return nil }
    guard case .bool(let value) = node.value else { throw problem(node, "expected true or false") }
    return value
  }

  private func place(_ node: Node) -> String { "\(path): line \(document.line(at: node.path))" }
  private func problem(_ node: Node, _ reason: String) -> Failure {
    Failure(.error, "\(place(node)): \(reason)")
  }
}
