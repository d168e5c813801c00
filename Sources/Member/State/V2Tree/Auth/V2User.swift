import EtcdBase

/// A user of the v2 API, as `/2/users` stores it and as clients send and receive it. As etcd 3.4: api/v2auth/auth.go.
package struct V2User: Sendable, Equatable {
  package var name = ""
  /// A hash in the store, clear text from a client, empty in replies.
  package var password = ""
  /// Nil and empty differ, since Go writes null for nil.
  package var roles: [String]?
  package var grant: [String]?
  package var revoke: [String]?

  package init(name: String) { self.name = name }

  package init(_ json: JSONValue) throws(V2AuthUnreadable) {
    let fields = try V2AuthFields(json)
    name = try fields.text("user")
    password = try fields.text("password")
    roles = try fields.texts("roles")
    grant = try fields.texts("grant")
    revoke = try fields.texts("revoke")
  }

  package init?(stored text: String) {
    guard let json = try? JSONValue(parsing: text), let user = try? V2User(json) else { return nil }
    self = user
    attachRootRole()
  }

  /// The first field of a request that means nothing here, such as a misspelled password. Go etcd ignores it.
  package static func unknownField(in json: JSONValue) -> String? {
    json.members?.map(\.name).first {
      !["user", "password", "roles", "grant", "revoke"].contains($0.lowercased())
    }
  }

  package var isRoot: Bool { roles?.contains(V2Role.root.name) == true }

  /// True if something is granted or revoked.
  package var isChange: Bool { grant?.isEmpty == false || revoke?.isEmpty == false }
  package var hasRoles: Bool { roles?.isEmpty == false }

  /// The root user always has the root role.
  package mutating func attachRootRole() {
    if name == "root", roles?.contains(V2Role.root.name) != true { roles = (roles ?? []) + [V2Role.root.name] }
  }

  /// The user after a change. `hash` is that of the new password, if there is one.
  package func merged(with change: V2User, hash: String?) throws(V2AuthRefusal) -> V2User {
    var merged = V2User(name: name)
    merged.password = hash ?? password
    var roles = Set((self.roles ?? []).map { V2Name($0) })
    for role in change.grant ?? [] where !roles.insert(V2Name(role)).inserted {
      throw V2AuthRefusal(409, "Granting duplicate role \(role) for user \(change.name)")
    }
    for role in change.revoke ?? [] where roles.remove(V2Name(role)) == nil {
      throw V2AuthRefusal(409, "Revoking ungranted role \(role) for user \(change.name)")
    }
    merged.roles = roles.sorted().map(\.text)
    return merged
  }

  package var json: Bytes {
    var fields: [JSONValue.Member] = [.init("user", .string(name))]
    if !password.isEmpty { fields.append(.init("password", .string(password))) }
    fields.append(.init("roles", JSONValue(strings: roles)))
    if grant?.isEmpty == false { fields.append(.init("grant", JSONValue(strings: grant))) }
    if revoke?.isEmpty == false { fields.append(.init("revoke", JSONValue(strings: revoke))) }
    return JSONValue.object(fields).serialized()
  }

  /// The user with all fields of its roles. As etcd 3.4: v2http/client_auth.go, userWithRoles.
  package static func json(_ name: String, roles: [V2Role]) -> Bytes {
    JSONValue(["user": .string(name), "roles": roles.isEmpty ? nil : .array(roles.map(\.value))]).serialized()
  }
}
