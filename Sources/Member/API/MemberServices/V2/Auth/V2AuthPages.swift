import EtcdBase
import EtcdHTTP
import EtcdServices
import EtcdV2Tree

/// `/v2/auth/users`, `/v2/auth/roles` and `/v2/auth/enable`. As etcd 3.4: v2http/client_auth.go.
struct V2AuthPages {
  static let prefix = "/v2/auth"
  unowned let api: V2API
  private var store: V2AuthStore { api.auth }

  // MARK: On and off

  func enable(_ call: V2Call) {
    if call.method == .put { return asRoot(call) { store.enable { reply(call, $0) } } }
    if call.method == .delete { return asRoot(call) { store.disable { reply(call, $0) } } }
    call.clusterID = api.clusterID
    call.replyJSON(200, "{\"enabled\":\(store.isEnabled)}\n".bytes)
  }

  private func asRoot(_ call: V2Call, _ body: @escaping () -> Void) {
    api.authorizer.requireRoot(call) {
      call.clusterID = api.clusterID
      body()
    }
  }

  /// The name after `/users/` or `/roles/`, empty for the list. Nil: the path is too long, and the call has its reply.
  private func name(_ call: V2Call) -> String? {
    let pieces = V2Path.trimmed(call.path, prefix: Self.prefix).cleanPath.utf8.split(
      separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    if pieces.count == 2 { return "" }
    if pieces.count == 3 { return String(Substring(pieces[2])) }
    call.refuse(400, "Invalid path")
    return nil
  }

  // MARK: Roles

  func roles(_ call: V2Call) {
    guard let name = name(call) else { return }
    if name.isEmpty { return list(call, roleList) }
    asRootIfAllowed(call) {
      switch call.method {
      case .put: putRole(name, call)
      case .delete: store.deleteRole(name) { reply(call, $0) }
      default: reply(call, Result { () throws(V2AuthStore.Failure) in try store.role(name).json })
      }
    }
  }

  private func roleList() throws(V2AuthStore.Failure) -> Bytes {
    Self.listJSON("roles", try store.roleNames.map(store.role).map(\.json))
  }

  private func putRole(_ name: String, _ call: V2Call) {
    guard let json = firstValue(call), let role = try? V2Role(json) else {
      return call.refuse(400, "Invalid JSON in request body.")
    }
    guard role.name == name else {
      return call.refuse(400, "Role JSON name does not match the name in the URL")
    }
    if !role.isChange { return store.create(role) { reply(call, $0.map(\.json), status: 201) } }
    guard role.permissions.isEmpty else {
      return call.refuse(400, "Role JSON contains both permissions and grant/revoke")
    }
    store.update(role) { reply(call, $0.map(\.json)) }
  }

  // MARK: Users

  func users(_ call: V2Call) {
    guard let name = name(call) else { return }
    if name.isEmpty { return list(call, userList) }
    asRootIfAllowed(call) {
      switch call.method {
      case .put: putUser(name, call)
      case .delete: store.deleteUser(name) { reply(call, $0) }
      default: reply(call, Result { () throws(V2AuthStore.Failure) in try userWithRoles(name) })
      }
    }
  }

  private func userWithRoles(_ name: String) throws(V2AuthStore.Failure) -> Bytes {
    let user = try store.user(name)
    return V2User.json(user.name, roles: try (user.roles ?? []).map(store.role))
  }

  /// Leaves out roles that no longer exist.
  private func userList() throws(V2AuthStore.Failure) -> Bytes {
    let names = store.userNames
    if names.isEmpty { return "{\"users\":null}".bytes }
    let users: [Bytes] = try names.map(store.user).map { user in
      V2User.json(user.name, roles: (user.roles ?? []).compactMap { try? store.role($0) })
    }
    return Self.listJSON("users", users)
  }

  private func putUser(_ name: String, _ call: V2Call) {
    guard let json = firstValue(call), let user = try? V2User(json) else {
      return call.refuse(400, "Invalid JSON in request body.")
    }
    if let field = V2User.unknownField(in: json) {
      return call.refuse(400, "Unknown field \(goQuoted(field)) in request body.")
    }
    guard user.name == name else {
      return call.refuse(400, "User JSON name does not match the name in the URL")
    }
    func told(_ outcome: V2AuthStore.Outcome<V2User>, _ status: Int) {
      guard case .success(var shown) = outcome else { return reply(call, outcome.map(\.json)) }
      shown.password = ""
      reply(call, .success(shown.json), status: status)
    }
    if user.isChange {
      if user.hasRoles { return call.refuse(400, "User JSON contains both roles and grant/revoke") }
      store.update(user) { told($0, 200) }
    } else if user.hasRoles {
      store.create(user) { told($0, 200) }
    } else {
      store.createOrUpdate(user) { told($0, $1 ? 201 : 200) }
    }
  }

  // MARK: Parts

  private func list(_ call: V2Call, _ make: @escaping () throws(V2AuthStore.Failure) -> Bytes) {
    guard call.method == .get else { return call.refusePlainly(405, "Method Not Allowed\n", ["allow": "GET"]) }
    asRoot(call) { reply(call, Result(catching: make)) }
  }

  private static func listJSON(_ name: String, _ values: [Bytes]) -> Bytes {
    "{\"\(name)\":[".bytes + Bytes(values.joined(separator: ",".bytes)) + "]}".bytes
  }

  private func asRootIfAllowed(_ call: V2Call, _ body: @escaping () -> Void) {
    if [.get, .put, .delete].contains(call.method) { return asRoot(call, body) }
    call.refusePlainly(405, "Method Not Allowed\n", ["allow": "GET,PUT,DELETE"])
  }

  /// The first JSON value of the body; the rest is ignored. As Go: json.Decoder.
  private func firstValue(_ call: V2Call) -> JSONValue? {
    if call.surplus > 0 { return nil }
    return call.body.withSpan { bytes in
      var parser = JSONParser(bytes)
      return (try? parser.next()) ?? nil
    }
  }

  private func reply(_ call: V2Call, _ outcome: V2AuthStore.Outcome<Bytes>, status: Int = 200) {
    send(call, outcome.map { $0 + [0x0a] }, status)
  }

  private func reply(_ call: V2Call, _ outcome: V2AuthStore.Outcome<Void>) {
    send(call, outcome.map { [] }, 200)
  }

  private func send(_ call: V2Call, _ outcome: V2AuthStore.Outcome<Bytes>, _ status: Int) {
    switch outcome {
    case .success(let body): call.replyJSON(status, body)
    case .failure(.refused(let refusal)): call.refuse(refusal.status, refusal.message)
    // These pages have no code of their own for a request that the log did not accept.
    case .failure(.store(let error)) where error.code == .raftInternal:
      call.refuse(500, "Internal Server Error")
    case .failure(.store(let error)): call.fail(error)
    case .failure(.unreadable): call.refuse(500, "Internal Server Error")
    case .failure(.busy): call.refuse(503, "etcdserver: too many requests")
    }
  }
}
