import EtcdBase

/// A role of the v2 API: paths that may be read and written. A path that ends with `*` matches all with that prefix.
/// As etcd 3.4: api/v2auth/auth.go.
package struct V2Role: Sendable, Equatable {
  package struct Permissions: Sendable, Equatable {
    package var read: [String]?
    package var write: [String]?
    package var isEmpty: Bool { (read ?? []).isEmpty && (write ?? []).isEmpty }
  }

  package var name = ""
  package var permissions = Permissions()
  package var grant: Permissions?
  package var revoke: Permissions?

  /// This role allows everything. It is not stored.
  package static let root = V2Role(name: "root", permissions: Permissions(read: ["/*"], write: ["/*"]))
  /// The role of requests without a user, as enabling authentication creates it.
  package static let guest = V2Role(name: "guest")
  private static let everything: String = "/*"

  package init(name: String, permissions: Permissions = Permissions()) {
    self.name = name
    self.permissions = permissions
  }

  package init(_ json: JSONValue) throws(V2AuthUnreadable) {
    let fields = try V2AuthFields(json)
    name = try fields.text("role")
    permissions = try Permissions(fields["permissions"] ?? .null)
    grant = try fields["grant"].map { json throws(V2AuthUnreadable) in try Permissions(json) }
    revoke = try fields["revoke"].map { json throws(V2AuthUnreadable) in try Permissions(json) }
  }

  /// Go etcd gives the guest `/*` for reading and writing when authentication is enabled. Nobody has granted that, so it is left out, unless
  /// the record is marked as explicit. A Go member drops the mark when it changes the role, which can only take access away.
  package init?(stored text: String) {
    guard let json = try? JSONValue(parsing: text), let role = try? V2Role(json) else { return nil }
    self = role
    guard resemblesAutomaticGuest, json["explicit"]?.bool != true else { return }
    permissions.read?.removeAll { $0 == Self.everything }
    permissions.write?.removeAll { $0 == Self.everything }
  }

  package var storedJSON: Bytes {
    guard resemblesAutomaticGuest, let members = value.members else { return json }
    return JSONValue.object(members + [.init("explicit", .bool(true))]).serialized()
  }

  private var resemblesAutomaticGuest: Bool {
    name == Self.guest.name && ((permissions.read ?? []) + (permissions.write ?? [])).contains(Self.everything)
  }

  /// True for the change with which scripts take Go etcd's automatic permissions from the guest.
  package var revokesAutomaticGuest: Bool {
    name == Self.guest.name && ((revoke?.read ?? []) + (revoke?.write ?? [])).contains(Self.everything)
  }

  /// True if something is granted or revoked.
  package var isChange: Bool { grant.map { !$0.isEmpty } ?? false || revoke.map { !$0.isEmpty } ?? false }

  package func merged(with change: V2Role) throws(V2AuthRefusal) -> V2Role {
    var merged = V2Role(name: name, permissions: permissions)
    if let grant = change.grant {
      merged.permissions.read = try Self.adding(grant.read, to: merged.permissions.read, "read")
      merged.permissions.write = try Self.adding(grant.write, to: merged.permissions.write, "write")
    }
    if let revoke = change.revoke {
      merged.permissions.read = Self.removing(revoke.read, from: merged.permissions.read)
      merged.permissions.write = Self.removing(revoke.write, from: merged.permissions.write)
    }
    return merged
  }

  private static func adding(
    _ more: [String]?, to list: [String]?, _ kind: String
  ) throws(V2AuthRefusal) -> [String] {
    var all = Set((list ?? []).map { V2Name($0) })
    for path in more ?? [] where !all.insert(V2Name(path)).inserted {
      throw V2AuthRefusal(409, "Granting duplicate \(kind) permission \(path)")
    }
    return all.sorted().map(\.text)
  }

  private static func removing(_ less: [String]?, from list: [String]?) -> [String] {
    Set((list ?? []).map { V2Name($0) }).subtracting((less ?? []).map { V2Name($0) }).sorted().map(\.text)
  }

  // MARK: Permissions

  /// True if a key may be read or written. With `recursive` also everything below it, which a single path does not
  /// allow.
  package func allows(_ key: String, isWrite: Bool, recursive: Bool) -> Bool {
    if name == Self.root.name { return true }
    return ((isWrite ? permissions.write : permissions.read) ?? []).contains { pattern in
      guard pattern.utf8.last == UInt8(ascii: "*") else { return !recursive && key.hasBytes(of: pattern) }
      return key.utf8.starts(with: pattern.utf8.dropLast())
    }
  }

  // MARK: JSON

  package var json: Bytes { value.serialized() }

  var value: JSONValue {
    JSONValue([
      "role": .string(name), "permissions": permissions.value, "grant": grant?.value, "revoke": revoke?.value,
    ])
  }
}

extension V2Role.Permissions {
  init(_ json: JSONValue) throws(V2AuthUnreadable) {
    let fields = try V2AuthFields(try V2AuthFields(json)["kv"] ?? .null)
    self.init(read: try fields.texts("read"), write: try fields.texts("write"))
  }

  fileprivate var value: JSONValue {
    JSONValue(["kv": JSONValue(["read": JSONValue(strings: read), "write": JSONValue(strings: write)])])
  }
}
