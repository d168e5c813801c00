import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

/// Users, roles, and whether authentication is enabled. Replicated, and stored in the buckets `auth`, `authUsers` and
/// `authRoles`.
///
/// Everything is held in memory and written through. The permissions of a user are computed on the first request and
/// cached until users or roles change. As etcd 3.4: auth/store.go.
package final class AuthStore {
  package static let root = "root"
  package static let enabledKey: Bytes = "authEnabled".bytes
  private static let revisionKey = "authRevision".bytes

  struct User {
    var record: AuthUser
    /// Valid while `builtAt` is the store's `generation`.
    var permissions = Permissions()
    var builtAt: UInt64 = 0
    /// The revision at which this member saw the user being added; 0 for one that was read from the store. Not replicated.
    var addedAt: UInt64 = 0
    /// A snapshot with this revision replaced entries that may have deleted the user and added another one of that name. Not replicated.
    var uncertainBefore: UInt64 = 0
    /// The revision at which this member saw the password being set; 0 for one that was read from the store. Not replicated.
    var passwordSetAt: UInt64 = 0
    var isRoot: Bool { record.roles.contains(AuthStore.root) }
    /// The user signs in by certificate only.
    var hasNoPassword: Bool { record.options?.noPassword ?? false }
  }

  /// The combined permissions of all roles of a user.
  struct Permissions {
    var read = KeyIntervals()
    var write = KeyIntervals()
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
  var roles: [Key: AuthRole] = [:]
  package var tokens: SimpleTokens
  package private(set) var restrictions: UserRestrictions = UserRestrictions(allAt: 0)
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
    for row in backend.pairs(.authUsers) {
      guard let record = try? AuthUser(decoding: row.value) else {
        damaged("user row \(hex(row.key)) cannot be read")
      }
      users[Key(row.key)] = User(record: record)
    }
    roles = [:]
    for row in backend.pairs(.authRoles) {
      guard let role = try? AuthRole(decoding: row.value) else {
        damaged("role row \(hex(row.key)) cannot be read")
      }
      roles[Key(row.key)] = role
    }
    restrictions = UserRestrictions(allAt: revision)
    noteChange()
  }

  // MARK: On and off

  func enable() throws(RPCStatus) {
    if isEnabled { return }
    guard let user = users[Key(Self.root)] else { throw .rootUserNotFound }
    guard user.isRoot else { throw .rootRoleNotGranted }
    backend.put(.auth, Self.enabledKey, [1])
    isEnabled = true
    restrictions = UserRestrictions(allAt: revision)
    generation &+= 1
  }

  func disable() {
    guard isEnabled else { return }
    backend.put(.auth, Self.enabledKey, [0])
    isEnabled = false
    tokens.removeAll()
    advance()
    restrictions = UserRestrictions(allAt: revision)
  }

  // MARK: Changes

  /// Users or roles have changed. Earlier credentials become outdated, and permissions are computed again.
  ///
  /// - Parameter restricted: the users who may have lost their password or a permission.
  func advance(restricting restricted: [Key] = []) {
    revision += 1
    for user in restricted { restrictions.note(user, at: revision) }
    noteChange()
    backend.put(.auth, Self.revisionKey, MetaKey.encode(revision))
  }

  private func noteChange() {
    hasRoot = users[Key(Self.root)] != nil
    requiresClientTLS = roles[Key(SecretRoles.clientTLS)] != nil
    generation &+= 1
  }

  func put(_ record: AuthUser) {
    let key = Key(record.name)
    users[key, default: User(record: record, addedAt: revision + 1)].record = record
    backend.put(.authUsers, record.name, record.encoded())
  }

  func put(_ role: AuthRole) {
    roles[Key(role.name)] = role
    backend.put(.authRoles, role.name, role.encoded())
  }

  /// A hash of users, roles and the state.
  package var digest: UInt64 {
    if hashed.generation != generation {
      let sum: UInt64 = (users.values.map(\.record.digest) + roles.values.map(\.digest)).reduce(0, &+)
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
    if user.builtAt == generation { return user.permissions }
    let permissions = merged(user.record.roles)
    users[key]?.permissions = permissions
    users[key]?.builtAt = generation
    return permissions
  }

  /// The tree of a user whose `permissions` have just been looked up.
  func tree(of key: Key, _ access: Access) -> PermissionTree {
    let ordersByEnd: Bool = membership.isAtLeast(.v37)
    if let tree = users[key]?.permissions.trees[access], tree.ordersByEnd == ordersByEnd { return tree }
    let tree = PermissionTree(
      granted(to: users[key]?.record.roles ?? []).filter {
        access == .read ? $0.allowsReading : $0.allowsWriting
      },
      ordersByEnd: ordersByEnd)
    users[key]?.permissions.trees[access] = tree
    return tree
  }

  /// The permissions of these roles, as they are stored.
  func granted(to names: [String]) -> [Permission] { names.flatMap { roles[Key($0)]?.keyPermission ?? [] } }

  /// As etcd 3.4: auth/range_perm_cache.go, getMergedPerms.
  private func merged(_ names: [String]) -> Permissions {
    var read: [KeyIntervals.Interval] = []
    var write: [KeyIntervals.Interval] = []
    for permission in granted(to: names) {
      guard let interval = KeyIntervals.Interval(key: permission.key, rangeEnd: permission.rangeEnd) else {
        continue
      }
      if permission.allowsReading { read.append(interval) }
      if permission.allowsWriting { write.append(interval) }
    }
    return Permissions(read: KeyIntervals(read), write: KeyIntervals(write))
  }
}

/// Bytewise, as Go sorts text.
func precedes(_ a: String, _ b: String) -> Bool { a.utf8.lexicographicallyPrecedes(b.utf8) }
