import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

/// Users, roles, and whether authentication is enabled. Replicated, and stored in the buckets `auth`, `authUsers` and
/// `authRoles`.
///
/// Everything is held in memory and written through. The permissions of a user are computed on the first request and
/// cached until that user or one of its roles changes. As etcd 3.4: auth/store.go.
package final class AuthStore {
  package static let root = "root"
  package static let enabledKey: Bytes = "authEnabled".bytes
  private static let revisionKey = "authRevision".bytes

  struct User {
    var record: AuthUser { didSet { isRoot = record.hasRole(AuthStore.root) } }
    private(set) var isRoot: Bool
    /// An upper bound on the revision of the last change of the record. Not replicated.
    var changedAt: UInt64
    /// Nil until a request needs them.
    var permissions: Permissions?
    /// The revision at which this member saw the user being added; 0 for one that was read from the store. Not replicated.
    var addedAt: UInt64 = 0
    /// A snapshot with this revision replaced entries that may have deleted the user and added another one of that name. Not replicated.
    var uncertainBefore: UInt64 = 0
    /// The revision at which this member saw the password being set; 0 for one that was read from the store. Not replicated.
    var passwordSetAt: UInt64 = 0
    /// The user signs in by certificate only.
    var hasNoPassword: Bool { record.options?.noPassword ?? false }

    init(_ record: AuthUser, changedAt: UInt64, addedAt: UInt64 = 0) {
      self.record = record
      isRoot = record.hasRole(AuthStore.root)
      self.changedAt = changedAt
      self.addedAt = addedAt
    }
  }

  /// The combined permissions of all roles of a user.
  struct Permissions {
    let read: PermittedKeys
    let write: PermittedKeys
    /// The last revision at which they are known to be valid.
    var checkedAt: UInt64
    /// Built when a request first needs one.
    var trees: [Access: PermissionTree] = [:]
  }

  package private(set) var isEnabled = false
  /// The user root exists, so authentication is enabled or may be by the next entry.
  package private(set) var hasRoot: Bool = false
  /// The role `SecretRoles.clientTLS` exists.
  package private(set) var requiresClientTLS: Bool = false
  /// Grows with each change of users, roles or the enabled state, so that a credential can be outdated.
  package private(set) var revision: UInt64 = 0
  /// The revision of the store at the start of this process, which has not seen the changes before it.
  private(set) var initialRevision: UInt64 = 0
  /// By name. Names compare as bytes: `String` would treat two spellings of one accent as equal.
  var users: [Key: User] = [:]
  var roles: [Key: Role] = [:]
  /// For each role, its users, and the revision at which this member saw the grant; 0 for one that was read from the store.
  private(set) var holders: [Key: [Key: UInt64]] = [:]
  package var tokens: SimpleTokens
  private var restrictions: UserRestrictions = UserRestrictions(allAt: 0)
  private var observers: [(AccessLoss) -> Void] = []
  /// Set for the replay of a backup, which has only the entries that `PermissionTree` has allowed, or that a member without it has applied.
  package var trustsEmptyRanges: Bool = false
  let tokenKind: TokenKind
  private let membership: ClusterMembership
  let hashPassword: PasswordHasher
  private(set) var backend: any Backend
  /// Changes whenever a permission check may have another result than before. Not replicated.
  package private(set) var generation: UInt64 = 1
  private var hashed: (generation: UInt64, sum: UInt64) = (0, 0)

  init(
    backend: any Backend, membership: ClusterMembership, tokens kind: TokenKind,
    hashPassword: @escaping PasswordHasher
  ) {
    self.backend = backend
    self.membership = membership
    self.hashPassword = hashPassword
    tokenKind = kind
    let ttl: TimeSpan = if case .simple(let ttl) = kind { ttl } else { .zero }
    tokens = SimpleTokens(ttl: ttl)
    restore(from: backend)
    // As etcd 3.4: NewAuthStore. A new store begins at 1, so that 0 can mean "no user".
    if revision == 0 { advance() }
    initialRevision = revision
  }

  /// Continues with the store of a leader's snapshot.
  ///
  /// The snapshot does not show which entries it replaces. If users or roles have changed at all, those may have revoked any token, so all
  /// tokens are dropped and clients authenticate again. Password hashes are salted, so a user with an unchanged hash is the same user.
  func install(_ backend: any Backend) {
    let formerUsers: [Key: User] = users
    let formerRevision: UInt64 = revision
    restore(from: backend)
    if revision != formerRevision { tokens.removeAll() }
    for (name, user) in users {
      let former: User? = formerUsers[name]
      let hasSameHash: Bool = !user.record.password.isEmpty && user.record.password == former?.record.password
      users[name]?.addedAt = former?.addedAt ?? 0
      users[name]?.passwordSetAt = former?.passwordSetAt ?? 0
      users[name]?.uncertainBefore =
        revision == formerRevision || hasSameHash ? former?.uncertainBefore ?? 0 : revision
    }
  }

  private func restore(from backend: any Backend) {
    self.backend = backend
    isEnabled = backend.get(.auth, Self.enabledKey) == [1]
    revision = 0
    if let row = backend.get(.auth, Self.revisionKey) {
      if row.count != 8 { damaged("the auth revision has \(row.count) bytes") }
      revision = row.reduce(0) { $0 << 8 | UInt64($1) }
    }
    users = [:]
    holders = [:]
    for row in backend.pairs(.authUsers) {
      guard let record = try? AuthUser(decoding: row.value) else {
        damaged("user row \(hex(row.key)) cannot be read")
      }
      users[Key(row.key)] = User(record, changedAt: revision)
      for role in record.roles { holders[Key(role), default: [:]][Key(row.key)] = 0 }
    }
    roles = [:]
    for row in backend.pairs(.authRoles) {
      guard let role = try? AuthRole(decoding: row.value) else {
        damaged("role row \(hex(row.key)) cannot be read")
      }
      roles[Key(row.key)] = Role(role, changedAt: revision)
    }
    note(.everybody)
    noteChange()
  }

  // MARK: On and off

  func enable() throws(RPCStatus) {
    if isEnabled { return }
    guard let user = users[Key(Self.root)] else { throw .rootUserNotFound }
    guard user.isRoot else { throw .rootRoleNotGranted }
    backend.put(.auth, Self.enabledKey, [1])
    isEnabled = true
    note(.everybody)
    generation &+= 1
  }

  func disable() {
    guard isEnabled else { return }
    backend.put(.auth, Self.enabledKey, [0])
    isEnabled = false
    tokens.removeAll()
    advance(restricting: [.everybody])
  }

  // MARK: Changes

  /// Users or roles have changed. Earlier credentials become outdated.
  func advance(restricting losses: [AccessLoss] = []) {
    revision += 1
    losses.forEach(note)
    noteChange()
    backend.put(.auth, Self.revisionKey, MetaKey.encode(revision))
  }

  private func noteChange() {
    hasRoot = users[Key(Self.root)] != nil
    requiresClientTLS = roles[Key(SecretRoles.clientTLS)] != nil
    generation &+= 1
  }

  /// Call `advance` after it.
  func put(_ record: AuthUser) {
    let key = Key(record.name)
    users[key, default: User(record, changedAt: revision + 1, addedAt: revision + 1)].record = record
    users[key]?.changedAt = revision + 1
    backend.put(.authUsers, record.name, record.encoded())
  }

  /// Call `advance` after it.
  func put(_ role: Role) {
    role.changedAt = revision + 1
    roles[Key(role.record.name)] = role
    backend.put(.authRoles, role.record.name, role.row)
  }

  func addHolder(_ user: Key, of role: String) { holders[Key(role), default: [:]][user] = revision + 1 }

  func removeHolder(_ user: Key, of role: String) {
    let key = Key(role)
    holders[key]?[user] = nil
    if holders[key]?.isEmpty == true { holders[key] = nil }
  }

  // MARK: Whom changes concern

  /// `observer` is told of every change that can end a caller's access. That happens in the middle of the change, so it may only take a note.
  package func observeLosses(_ observer: @escaping (AccessLoss) -> Void) { observers.append(observer) }

  private func note(_ loss: AccessLoss) {
    switch loss {
    case .user(let name): restrictions.note(name, at: revision)
    case .role(let name): roles[name]?.restrictedAt = revision
    case .newRoot: break
    case .everybody: restrictions = UserRestrictions(allAt: revision)
    }
    for observer in observers { observer(loss) }
  }

  package func users(withRole role: Key) -> [Key] { Array((holders[role] ?? [:]).keys) }

  /// An upper bound on the revision at which this user last lost its password or a permission. See `UserRestrictions`.
  package func restrictedAt(user name: String) -> UInt64 {
    let key = Key(name)
    var latest: UInt64 = restrictions.revision(of: name)
    for role in (users[key]?.record.roles ?? []).map({ Key($0) }) {
      let restrictedAt: UInt64 = roles[role]?.restrictedAt ?? 0
      if restrictedAt > holders[role]?[key] ?? 0 { latest = max(latest, restrictedAt) }
    }
    return latest
  }

  /// An upper bound on the revision at which this user or one of its roles last changed.
  private func changedAt(_ user: User) -> UInt64 {
    user.record.roles.reduce(user.changedAt) { max($0, roles[Key($1)]?.changedAt ?? 0) }
  }

  /// A hash of users, roles and the state.
  package var digest: UInt64 {
    if hashed.generation != generation {
      let sum: UInt64 = (users.values.map(\.record.digest) + roles.values.map(\.record.digest)).reduce(0, &+)
      hashed = (generation, sum)
    }
    return hashed.sum &+ mixed(Int64(bitPattern: revision), isEnabled ? 1 : 0)
  }

  // MARK: Identity of a client

  /// The user of a simple token, whose time starts anew. Nil if the token is unknown.
  package func credential(ofToken token: String, now: Instant) -> Credential? {
    tokens.user(of: token, now: now).map { Credential(user: $0, revision: revision) }
  }

  /// The user of a signed token, with the present permissions. Nil if the user is gone or may have had a new password since.
  ///
  /// Go etcd compares only the token's revision with that of the whole store, and only for keys. Here a change of other users and of
  /// roles leaves the token valid. The store does not record when a password was set, so a token that is older than this member's knowledge
  /// must prove by its stamp that the password is the same. Go's tokens have none, and their clients then authenticate again.
  /// Another stamp proves nothing, since each member salts a password itself that came as clear text.
  ///
  /// - Parameter timeline: that of this member's `History`, if it is known.
  package func credential(of token: WebToken.Subject, timeline: RandomID? = nil) -> Credential? {
    let issuedAt: UInt64 = token.credential.revision
    guard let user = users[Key(token.credential.user)], issuedAt <= revision else { return nil }
    if issuedAt < user.passwordSetAt { return nil }
    if token.passwordStamp == nil || token.passwordStamp != Self.stamp(ofHash: user.record.password) {
      // A restore from a snapshot makes revisions repeat.
      let isOfOtherTimeline: Bool = token.timeline != nil && timeline != nil && token.timeline != timeline
      if isOfOtherTimeline || issuedAt < max(initialRevision, user.uncertainBefore) { return nil }
    }
    return Credential(user: token.credential.user, revision: revision)
  }

  /// Identifies a password hash in a signed token. It does not help to guess the password, because the salt stays secret.
  package static func stamp(ofHash hash: Bytes) -> UInt32? { hash.isEmpty ? nil : CRC32C.of(hash) }

  /// Whether a certificate with this ID stands for this user. A user who was deleted and added again does not have its role.
  package func hasCertificate(_ id: String, user: String) -> Bool {
    users[Key(user)]?.record.hasRole(SecretRoles.name(forCertificate: id)) ?? false
  }

  /// True if the user exists, and can authenticate only with a certificate.
  package func isWithoutPassword(_ name: String) -> Bool { users[Key(name)]?.hasNoPassword ?? false }

  /// The hash of a user's password, and the revision at which it was valid. Nil if there is no such user, or none with a
  /// password: 3.4 has an error of its own for that, which reveals that the user exists.
  /// As etcd 3.4: auth/store.go, CheckPassword.
  package func passwordHash(of name: String) throws(RPCStatus) -> (hash: Bytes, revision: UInt64)? {
    guard isEnabled else { throw .authNotEnabled }
    guard let user = users[Key(name)], !user.hasNoPassword else { return nil }
    return (user.record.password, revision)
  }

  /// The password hash of a user with the role root. Nil for others, and by default while authentication is disabled.
  package func rootPasswordHash(of name: String, evenIfDisabled: Bool = false) -> Bytes? {
    guard isEnabled || evenIfDisabled, let user = users[Key(name)], user.isRoot, !user.hasNoPassword else {
      return nil
    }
    return user.record.password
  }

  // MARK: Rights of a user

  /// The permissions of a user, from the cache or computed.
  func permissions(of key: Key, _ user: User) -> Permissions {
    if let known = user.permissions, known.checkedAt == revision { return known }
    let unchanged: Permissions? = user.permissions.flatMap { $0.checkedAt >= changedAt(user) ? $0 : nil }
    var permissions: Permissions = unchanged ?? combined(user.record.roles.compactMap { roles[Key($0)] })
    permissions.checkedAt = revision
    users[key]?.permissions = permissions
    return permissions
  }

  private func combined(_ roles: [Role]) -> Permissions {
    Permissions(
      read: PermittedKeys(roles: roles.map { $0.intervals(for: .read) }),
      write: PermittedKeys(roles: roles.map { $0.intervals(for: .write) }), checkedAt: revision)
  }

  /// The tree of a user whose `permissions` have just been looked up.
  func tree(of key: Key, _ access: Access) -> PermissionTree {
    let ordersByEnd: Bool = membership.isAtLeast(.v37)
    if let tree = users[key]?.permissions?.trees[access], tree.ordersByEnd == ordersByEnd { return tree }
    let tree = PermissionTree(
      granted(to: users[key]?.record.roles ?? []).filter(access.isAllowed),
      ordersByEnd: ordersByEnd)
    users[key]?.permissions?.trees[access] = tree
    return tree
  }

  /// The permissions of these roles, as they are stored.
  func granted(to names: [String]) -> [Permission] {
    names.flatMap { roles[Key($0)]?.record.keyPermission ?? [] }
  }
}

/// Bytewise, as Go sorts text.
func precedes(_ a: String, _ b: String) -> Bool { a.utf8.lexicographicallyPrecedes(b.utf8) }
