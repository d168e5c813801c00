import EtcdBase
import EtcdInterfaces
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

/// Users and roles of the v2 API, stored below `/2` of the tree as Go's members store them. Changes go through the log, and so
/// do the reads before a change. Other reads use the state that is applied here.
/// As etcd 3.4: api/v2auth.
final class V2AuthStore {
  enum Failure: Error {
    case refused(V2AuthRefusal)
    case store(V2Error)
    /// The tree holds no user or role at the path.
    case unreadable
    /// Too many passwords are waiting to be hashed.
    case busy
  }
  typealias Outcome<Value> = Result<Value, Failure>

  private static let root = V2Store.authRoot
  private unowned let api: V2API
  private let passwords: PasswordPool
  private let log: Log
  /// This process has created the directories, or found them.
  private var hasDirectories = false

  init(_ api: V2API, _ passwords: PasswordPool, log: Log) {
    self.api = api
    self.passwords = passwords
    self.log = log
  }

  private var tree: V2Store { api.tree }

  // MARK: Reads of the applied state

  var isEnabled: Bool { tree.isAuthEnabled }

  var userNames: [String] { tree.names(at: Self.root + "/users") }
  var roleNames: [String] {
    let names = tree.names(at: Self.root + "/roles") + [V2Role.root.name]
    return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
  }

  func user(_ name: String) throws(Failure) -> V2User {
    guard let text = tree.value(at: Self.path("users", name)) else { throw .noUser(name) }
    return try Self.readUser(text)
  }

  func role(_ name: String) throws(Failure) -> V2Role {
    if name == V2Role.root.name { return .root }
    guard let text = tree.value(at: Self.path("roles", name)) else { throw .noRole(name) }
    return try Self.readRole(text)
  }

  private static func path(_ kind: String, _ name: String) -> String { "\(root)/\(kind)/\(name)".cleanPath }

  private static func readUser(_ text: String) throws(Failure) -> V2User {
    guard let user = V2User(stored: text) else { throw .unreadable }
    return user
  }

  private static func readRole(_ text: String) throws(Failure) -> V2Role {
    guard let role = V2Role(stored: text) else { throw .unreadable }
    return role
  }

  // MARK: Users

  func create(_ user: V2User, _ done: @escaping (Outcome<V2User>) -> Void) {
    var user = user
    user.attachRootRole()
    if user.password.isEmpty {
      return done(.refused(400, "Cannot create user \(user.name) with an empty password"))
    }
    hash(user.password, orFail: done) { [self] hash in
      user.password = hash
      write(
        Self.put("users", user.name, user.json, exists: false), log: "created user \(user.name)",
        refusing: (.nodeExists, V2AuthRefusal(409, "User \(user.name) already exists."))
      ) { done($0.map { user }) }
    }
  }

  /// The request has only a password: it changes that of an existing user, or creates the user.
  func createOrUpdate(_ user: V2User, _ done: @escaping (Outcome<V2User>, _ isNew: Bool) -> Void) {
    committedUser(user.name) { [self] found in
      if case .success = found { return update(user) { done($0, false) } }
      create(user) { done($0, true) }
    }
  }

  func update(_ change: V2User, _ done: @escaping (Outcome<V2User>) -> Void) {
    committedUser(change.name) { [self] found in
      guard case .success(let old) = found else { return done(found) }
      if change.password.isEmpty { return merge(old, change, hash: nil, done) }
      hash(change.password, orFail: done) { [self] in merge(old, change, hash: $0, done) }
    }
  }

  private func merge(
    _ old: V2User, _ change: V2User, hash: String?, _ done: @escaping (Outcome<V2User>) -> Void
  ) {
    let user: V2User
    do throws(V2AuthRefusal) { user = try old.merged(with: change, hash: hash) } catch {
      return done(.failure(.refused(error)))
    }
    if user == old {
      return done(.refused(400, "User not updated. Use grant/revoke/password to update the user."))
    }
    write(Self.put("users", user.name, user.json, exists: true), log: "updated user \(user.name)") {
      done($0.map { user })
    }
  }

  func deleteUser(_ name: String, _ done: @escaping (Outcome<Void>) -> Void) {
    if isEnabled, name == "root" {
      return done(.refused(403, "Cannot delete root user while auth is enabled."))
    }
    write(
      Self.delete("users", name), log: "deleted user \(name)",
      refusing: (.keyNotFound, V2AuthRefusal(404, "User \(name) does not exist")), done)
  }

  // MARK: Roles

  func create(_ role: V2Role, _ done: @escaping (Outcome<V2Role>) -> Void) {
    if role.name == V2Role.root.name { return done(.isRoot(role.name)) }
    write(
      Self.put("roles", role.name, role.storedJSON, exists: false), log: "created new role \(role.name)",
      refusing: (.nodeExists, V2AuthRefusal(409, "Role \(role.name) already exists."))
    ) { done($0.map { role }) }
  }

  func update(_ change: V2Role, _ done: @escaping (Outcome<V2Role>) -> Void) {
    if change.name == V2Role.root.name { return done(.isRoot(change.name)) }
    committedRole(change.name) { [self] found in
      guard case .success(let old) = found else { return done(found) }
      let role: V2Role
      do throws(V2AuthRefusal) { role = try old.merged(with: change) } catch {
        return done(.failure(.refused(error)))
      }
      if role == old, !change.revokesAutomaticGuest {
        return done(.refused(400, "Role not updated. Use grant/revoke to update the role."))
      }
      write(Self.put("roles", role.name, role.storedJSON, exists: true), log: "updated role \(role.name)") {
        done($0.map { role })
      }
    }
  }

  func deleteRole(_ name: String, _ done: @escaping (Outcome<Void>) -> Void) {
    if name == V2Role.root.name { return done(.isRoot(name)) }
    write(
      Self.delete("roles", name), log: "deleted role \(name)",
      refusing: (.keyNotFound, V2AuthRefusal(404, "Role \(name) doesn't exist.")), done)
  }

  // MARK: On and off

  func enable(_ done: @escaping (Outcome<Void>) -> Void) {
    if isEnabled { return done(.refused(409, "already enabled")) }
    committedUser("root") { [self] root in
      guard case .success = root else {
        return done(.refused(409, "No root user available, please create one"))
      }
      committedRole(V2Role.guest.name) { [self] guest in
        if case .success = guest { return setEnabled(true, done) }
        log(.info, "no guest role found, creating one without permissions")
        create(V2Role.guest) { [self] created in
          if case .failure(let failure) = created {
            log(.error, "error creating guest role. aborting auth enable.")
            return done(.failure(failure))
          }
          setEnabled(true, done)
        }
      }
    }
  }

  func disable(_ done: @escaping (Outcome<Void>) -> Void) {
    if isEnabled { setEnabled(false, done) } else { done(.refused(409, "already disabled")) }
  }

  private func setEnabled(_ isOn: Bool, _ done: @escaping (Outcome<Void>) -> Void) {
    let text: String = isOn ? "auth: enabled auth" : "auth: disabled auth"
    write(Self.put("", "enabled", "\(isOn)".bytes, exists: true), log: text, done)
  }

  // MARK: Through the log

  /// The user after all earlier writes. An unreadable one counts as missing, as in Go.
  private func committedUser(_ name: String, _ done: @escaping (Outcome<V2User>) -> Void) {
    read("users", name, missing: .noUser(name), Self.readUser, done)
  }

  private func committedRole(_ name: String, _ done: @escaping (Outcome<V2Role>) -> Void) {
    if name == V2Role.root.name { return done(.success(.root)) }
    read("roles", name, missing: .noRole(name), Self.readRole, done)
  }

  /// Decodes the text that is stored under a name.
  private func read<Value>(
    _ kind: String, _ name: String, missing: Failure, _ decode: @escaping (String) throws(Failure) -> Value,
    _ done: @escaping (Outcome<Value>) -> Void
  ) {
    api.execute(V2Request(method: "QGET", path: Self.path(kind, name))) { outcome in
      switch outcome {
      case .success(let event):
        guard let text = event.node.value else { return done(.failure(missing)) }
        done(Result { () throws(Failure) in try decode(text) })
      case .failure(let error) where error.code == .keyNotFound: done(.failure(missing))
      case .failure(let error): done(.failure(.store(error)))
      }
    }
  }

  private static func put(_ kind: String, _ name: String, _ value: Bytes, exists: Bool) -> V2Request {
    V2Request(method: "PUT", path: path(kind, name), val: String(utf8: value), prevExist: exists)
  }

  private static func delete(_ kind: String, _ name: String) -> V2Request {
    V2Request(method: "DELETE", path: path(kind, name), prevExist: true)
  }

  /// Logs `text` after a success. The caller gets the refusal in place of the tree's error with the expected code.
  private func write(
    _ request: V2Request, log text: String,
    refusing expected: (code: V2Error.Code, refusal: V2AuthRefusal)? = nil,
    _ done: @escaping (Outcome<Void>) -> Void
  ) {
    func fail(_ error: V2Error) {
      if let expected, error.code == expected.code { return done(.failure(.refused(expected.refusal))) }
      done(.failure(.store(error)))
    }
    make(hasDirectories ? [] : Self.directories[...], fail) { [self] in
      api.execute(request) { [self] outcome in
        if case .failure(let error) = outcome { return fail(error) }
        log(.notice, text)
        done(.success(()))
      }
    }
  }

  /// They come before the first write, with the `enabled` flag. As etcd 3.4: v2auth/auth_requests.go, ensureAuthDirectories.
  private static let directories: [V2Request] =
    ["", "/users", "/roles"].map { V2Request(method: "PUT", path: root + $0, dir: true, prevExist: false) }
    + [V2Request(method: "PUT", path: root + "/enabled", val: "false", prevExist: false)]

  /// Creates those that are missing.
  private func make(
    _ requests: ArraySlice<V2Request>, _ fail: @escaping (V2Error) -> Void, _ next: @escaping () -> Void
  ) {
    guard let request = requests.first else {
      hasDirectories = true
      return next()
    }
    api.execute(request) { [self] outcome in
      if case .failure(let error) = outcome, error.code != .nodeExists {
        log(.error, "failed to create auth directories in the store (\(error.code.message))")
        return fail(error)
      }
      make(requests.dropFirst(), fail, next)
    }
  }

  // MARK: Passwords

  /// As Go's bcrypt.DefaultCost.
  private static let hashCost = 10

  private func hash(
    _ password: String, orFail done: @escaping (Outcome<V2User>) -> Void, then next: @escaping (String) -> Void
  ) {
    // With authentication on, only root gets here, and need not wait behind clients that guess names.
    let isRoot = isEnabled || api.member.stateMachine.auth.isEnabled
    passwords.begin(
      .hash(password: password, cost: Self.hashCost), from: isRoot ? [] : [.unknownUser]
    ) { outcome in
      switch outcome {
      case .hashed(.success(let hash)): next(String(utf8: hash))
      case .hashed(.failure(let failure)): done(.refused(400, failure.message))
      default: done(.failure(.busy))
      }
    }
  }
}

extension V2AuthStore.Failure {
  static func noUser(_ name: String) -> Self { .refused(V2AuthRefusal(404, "User \(name) does not exist.")) }
  static func noRole(_ name: String) -> Self { .refused(V2AuthRefusal(404, "Role \(name) does not exist.")) }
}

extension Result where Failure == V2AuthStore.Failure {
  fileprivate static func refused(_ status: Int, _ text: String) -> Self {
    .failure(.refused(V2AuthRefusal(status, text)))
  }
  fileprivate static func isRoot(_ name: String) -> Self {
    .refused(403, "Cannot modify role \(name): is root role.")
  }
}
