import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdWire
import Testing

@testable import EtcdStateMachine
@testable import EtcdV2Tree

/// A state machine that is fed with entries, as in a member.
private final class Replica {
  private(set) var backend = MemoryStore()
  private(set) var stateMachine: StateMachine
  private var index: UInt64 = 0
  var who = Credential.nobody

  init() { stateMachine = Self.stateMachine(backend) }

  private static func stateMachine(_ backend: MemoryStore) -> StateMachine {
    let tree = V2Store()
    var options = StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: 1)
    options.hashPassword = { "hash of \($0)".bytes }
    return StateMachine(
      backend: backend, v2: tree,
      membership: ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend),
      options: options)
  }

  func restart() {
    backend.commitAndWait()
    backend = backend.reopened()
    stateMachine = Self.stateMachine(backend)
  }

  @discardableResult
  func apply(_ body: InternalRaftRequest.Body) -> ApplyResult {
    index += 1
    let header = RequestHeader(id: index, username: who.user, authRevision: who.revision)
    let entry = Entry(term: 1, index: index, data: InternalRaftRequest(body: body, header: header).encoded())
    return stateMachine.apply(entry, now: Instant(nanoseconds: 0)) { _ in true }.result
  }

  func refusal(_ body: InternalRaftRequest.Body) -> RPCStatus? {
    if case .failed(let status) = apply(body) { status } else { nil }
  }

  /// Later entries have this user's name.
  func become(_ user: String) { who = Credential(user: user, revision: stateMachine.auth.revision) }

  /// Authentication is enabled, with the users root and u. The role of u may read and write `[a, c)`.
  func prepare() {
    apply(.authUserAdd(AuthUserAddRequest(name: "root", password: "x")))
    apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "root", role: "root")))
    apply(.authUserAdd(AuthUserAddRequest(name: "u", password: "x")))
    apply(.authRoleAdd(AuthRoleAddRequest(name: "r")))
    grant("r", .readwrite, "a", "c")
    apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "u", role: "r")))
    apply(.authEnable(AuthEnableRequest()))
  }

  @discardableResult
  func grant(_ role: String, _ kind: Permission.Kind, _ key: String, _ end: String = "") -> ApplyResult {
    apply(
      .authRoleGrantPermission(
        AuthRoleGrantPermissionRequest(
          name: role, perm: Permission(permType: kind, key: key.bytes, rangeEnd: end.bytes))))
  }
}

@Suite struct AuthTests {
  private func put(_ key: String, prevKv: Bool = false, lease: Int64 = 0) -> InternalRaftRequest.Body {
    .put(PutRequest(key: key.bytes, value: "v".bytes, lease: lease, prevKv: prevKv))
  }

  @Test func `rows are those of etcd: names as keys, options always there, the revision in big-endian`() {
    let replica = Replica()
    #expect(replica.backend.get(.auth, "authRevision".bytes) == [0, 0, 0, 0, 0, 0, 0, 1])
    replica.prepare()
    #expect(replica.backend.get(.auth, "authRevision".bytes) == [0, 0, 0, 0, 0, 0, 0, 7])
    #expect(replica.backend.get(.auth, "authEnabled".bytes) == [1])
    let user = AuthUser(name: "u".bytes, password: "hash of x".bytes, roles: ["r"], options: UserAddOptions())
    #expect(replica.backend.get(.authUsers, "u".bytes) == user.encoded())
    #expect(user.encoded().suffix(2) == [0x22, 0])
    #expect(replica.backend.get(.authRoles, "r".bytes)?.isEmpty == false)
  }

  @Test func `a hash that came with the request is stored, whatever the password says`() {
    let replica = Replica()
    // Members of 3.5 send it in base64, earlier ones of ours as it is.
    for (name, sent) in [("u", "JDJhJDA0"), ("v", "$2a$04")] {
      replica.apply(
        .authUserAdd(AuthUserAddRequest(name: name, password: "stand-in", hashedPassword: sent)))
      #expect(replica.stateMachine.auth.users[Key(name)]?.record.password == "$2a$04".bytes)
    }
  }

  @Test func `the entry's user is judged by the rights at that moment`() {
    let replica = Replica()
    replica.prepare()
    #expect(replica.refusal(put("a")) == .userEmpty)
    replica.become("u")
    #expect(replica.refusal(put("a", prevKv: true)) == nil)
    #expect(replica.refusal(put("c")) == .permissionDenied)
    #expect(replica.refusal(.authUserList(AuthUserListRequest())) == .permissionDenied)
    let before = replica.who
    replica.become("root")
    replica.apply(.authUserRevokeRole(AuthUserRevokeRoleRequest(name: "u", role: "r")))
    replica.who = before
    #expect(replica.refusal(put("a")) == .authOldRevision)
    replica.become("u")
    #expect(replica.refusal(put("a")) == .permissionDenied)
    replica.become("stranger")
    #expect(replica.refusal(put("a")) == .permissionDenied)
    #expect(replica.refusal(.authUserList(AuthUserListRequest())) == .userNotFound)
  }

  @Test func `a stored permission of an unknown type allows nothing`() {
    let replica = Replica()
    replica.prepare()
    replica.become("root")
    replica.grant("r", .unrecognized(3), "x")
    replica.become("u")
    #expect(replica.refusal(put("x")) == .permissionDenied)
    #expect(replica.refusal(.range(RangeRequest(key: "x".bytes))) == .permissionDenied)
  }

  @Test func `a signed token ends with its own password, also after a restart`() {
    let replica = Replica()
    replica.prepare()
    func token(_ user: String, stampOf hash: String?) -> WebToken.Subject {
      WebToken.Subject(
        Credential(user: user, revision: replica.stateMachine.auth.revision),
        passwordStamp: hash.flatMap { AuthStore.stamp(ofHash: $0.bytes) })
    }
    // Tokens of this member, of a member with another salt, and of Go etcd.
    let hashes: [String?] = ["hash of x", "another salt", nil]
    let tokens: [WebToken.Subject] = ["root", "u"].flatMap { user in hashes.map { token(user, stampOf: $0) } }
    func validity() -> [Bool] { tokens.map { replica.stateMachine.auth.credential(of: $0) != nil } }
    #expect(validity() == [true, true, true, true, true, true])
    replica.become("root")
    replica.apply(.authUserChangePassword(AuthUserChangePasswordRequest(name: "u", password: "y")))
    #expect(validity() == [true, true, true, false, false, false])
    replica.restart()
    #expect(validity() == [true, false, false, false, false, false])
    var future: WebToken.Subject = token("u", stampOf: nil)
    #expect(replica.stateMachine.auth.credential(of: future) != nil)
    future.credential.revision += 1
    #expect(replica.stateMachine.auth.credential(of: future) == nil)
  }

  @Test func `nothing is allowed by a full store: the user is judged all the same`() {
    let replica = Replica()
    replica.prepare()
    replica.apply(.alarm(AlarmRequest(action: .activate, memberID: 1, alarm: .nospace)))
    #expect(replica.refusal(.authDisable(AuthDisableRequest())) == .userEmpty)
    #expect(replica.refusal(.deleteRange(DeleteRangeRequest(key: "a".bytes))) == .userEmpty)
  }

  @Test func `rights to a lease do not depend on how far a member has written a deletion`() {
    let replica = Replica()
    replica.stateMachine.store.deletionSlice = 1
    replica.prepare()
    replica.become("root")
    replica.grant("r", .write, "w")
    replica.become("root")
    replica.apply(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 9)))
    for key in ["a", "b", "m", "n", "w"] { replica.apply(put(key, lease: 9)) }
    replica.become("u")
    #expect(replica.refusal(put("a", lease: 9)) == .permissionDenied)
    replica.become("root")
    replica.apply(.deleteRange(DeleteRangeRequest(key: "m".bytes, rangeEnd: "o".bytes)))
    replica.become("u")
    #expect(replica.refusal(put("a", lease: 9)) == nil && replica.stateMachine.store.isDeleting)
  }

  @Test func `nested operations are judged, their previous values and leases too`() {
    let replica = Replica()
    replica.prepare()
    replica.become("root")
    replica.grant("r", .write, "w")
    replica.become("root")
    replica.apply(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 9)))
    replica.apply(put("z", lease: 9))
    replica.become("u")
    func txn(_ operations: [RequestOp]) -> InternalRaftRequest.Body {
      .txn(TxnRequest(success: [op(txn: TxnRequest(success: operations))]))
    }
    #expect(replica.refusal(txn([op(put: "a", "v"), op(put: "w", "v")])) == nil)
    #expect(replica.refusal(txn([op(put: "z", "v")])) == .permissionDenied)
    #expect(replica.refusal(txn([op(get: "w")])) == .permissionDenied)
    let previous = PutRequest(key: "w".bytes, prevKv: true)
    #expect(replica.refusal(txn([RequestOp(request: .requestPut(previous))])) == .permissionDenied)
    let leased = PutRequest(key: "a".bytes, lease: 9)
    #expect(replica.refusal(txn([RequestOp(request: .requestPut(leased))])) == .permissionDenied)
    #expect(replica.refusal(.leaseRevoke(LeaseRevokeRequest(id: 9))) == .permissionDenied)
    replica.become("root")
    #expect(replica.refusal(.leaseRevoke(LeaseRevokeRequest(id: 9))) == nil)
  }

  @Test func `a token is the proposer's letters and the entry's number, good until user or authentication go`()
  {
    let replica = Replica()
    replica.prepare()
    func signIn() -> String? {
      if case .signedIn(_, let token) = replica.apply(
        .authenticate(InternalAuthenticateRequest(name: "u", simpleToken: "letters")))
      {
        token
      } else {
        nil
      }
    }
    let now = Instant(nanoseconds: 1)
    let first = signIn()
    #expect(first == "letters.\(replica.backend.consistentIndex)")
    #expect(replica.stateMachine.auth.credential(ofToken: first ?? "", now: now)?.user == "u")
    let former = "letters.\(replica.backend.consistentIndex - 1)"
    #expect(replica.stateMachine.auth.credential(ofToken: former, now: now)?.user == "u")
    replica.become("root")
    replica.apply(.authUserChangePassword(AuthUserChangePasswordRequest(name: "u", password: "y")))
    #expect(replica.stateMachine.auth.credential(ofToken: first ?? "", now: now) == nil)
    let second = signIn()
    replica.become("root")
    replica.apply(.authDisable(AuthDisableRequest()))
    #expect(replica.stateMachine.auth.credential(ofToken: second ?? "", now: now) == nil)
    #expect(
      replica.refusal(.authenticate(InternalAuthenticateRequest(name: "u", simpleToken: "letters")))
        == .authNotEnabled)
  }

  @Test func `everything is there again after a start, but the tokens`() {
    let replica = Replica()
    replica.prepare()
    let revision = replica.stateMachine.auth.revision
    replica.restart()
    #expect(replica.stateMachine.auth.isEnabled)
    #expect(replica.stateMachine.auth.revision == revision)
    replica.become("u")
    #expect(replica.refusal(put("b")) == nil)
    #expect(replica.refusal(put("c")) == .permissionDenied)
  }

  @Test func `names that only look alike are two`() {
    let replica = Replica()
    #expect(replica.refusal(.authUserAdd(AuthUserAddRequest(name: "\u{e9}", password: "x"))) == nil)
    #expect(replica.refusal(.authUserAdd(AuthUserAddRequest(name: "e\u{301}", password: "x"))) == nil)
    #expect(replica.stateMachine.auth.users.count == 2)
  }

  @Test func `an empty range is allowed only where the search of Go etcd finds a permission`() {
    let replica = Replica()
    replica.prepare()
    replica.become("root")
    for (key, end) in [("e", "f"), ("g", "h")] {
      replica.grant("r", .readwrite, key, end)
      replica.become("root")
    }
    replica.become("u")
    func refusal(_ key: String, _ end: String) -> RPCStatus? {
      let delete = RequestOp(
        request: .requestDeleteRange(DeleteRangeRequest(key: key.bytes, rangeEnd: end.bytes)))
      return replica.refusal(.txn(TxnRequest(success: [delete, op(put: "a", "v")])))
    }
    #expect(
      [refusal("g1", "g1"), refusal("g1", "e1"), refusal("e1", "a"), refusal("b", "a")] == [nil, nil, nil, nil])
    #expect(refusal("g1", "e") == .permissionDenied)
    #expect(refusal("d", "a") == .permissionDenied)
  }

  @Test func `from 3.7 on the ends of permissions decide their place in the tree`() {
    let permissions: [Permission] = ["b", "z", "c"].map { Permission(key: "a".bytes, rangeEnd: $0.bytes) }
    func permits(ordersByEnd: Bool) -> Bool {
      PermissionTree(permissions, ordersByEnd: ordersByEnd).permits(emptyRangeFrom: "x".bytes, to: "a".bytes)
    }
    #expect(permits(ordersByEnd: false) && !permits(ordersByEnd: true))
  }

  @Test func `of a transaction on a member beside others of 3.4 the outermost ranges are passed over`() {
    let replica = Replica()
    replica.prepare()
    replica.become("u")
    let request = TxnRequest(success: [op(get: "z"), op(put: "a", "v")])
    #expect(replica.refusal(.txn(request)) == .permissionDenied)
    let (auth, store) = (replica.stateMachine.auth, replica.stateMachine.store)
    let strict = refusal { () throws(RPCStatus) in try auth.check(replica.who, request, store) }
    #expect(strict == .permissionDenied)
    let lenient = refusal { () throws(RPCStatus) in
      try auth.check(replica.who, request, store, skipsRanges: true)
    }
    #expect(lenient == nil)
  }
}

@Suite struct UserRestrictionsTests {
  private let replica: Replica = Replica()
  private var auth: AuthStore { replica.stateMachine.auth }

  /// The role of u may also read x.
  init() {
    replica.prepare()
    replica.become("root")
    replica.grant("r", .read, "x")
  }

  private static func grant(_ kind: Permission.Kind, _ key: String, _ end: String = "")
    -> InternalRaftRequest.Body
  {
    let permission = Permission(permType: kind, key: key.bytes, rangeEnd: end.bytes)
    return .authRoleGrantPermission(AuthRoleGrantPermissionRequest(name: "r", perm: permission))
  }

  /// The names that count as restricted after these changes, but did not before.
  private func restricted(by changes: [InternalRaftRequest.Body]) -> [String] {
    let before: UInt64 = auth.revision
    for change in changes { #expect(replica.refusal(change) == nil) }
    let answers = ["root", "u", "unknown"].map { (name: $0, revision: auth.restrictions.revision(of: $0)) }
    #expect(answers.allSatisfy { $0.revision <= auth.revision })
    return answers.filter { $0.revision > before }.map(\.name)
  }

  @Test(arguments: [
    InternalRaftRequest.Body.authUserDelete(AuthUserDeleteRequest(name: "u")),
    .authUserChangePassword(AuthUserChangePasswordRequest(name: "u", password: "y")),
    .authUserRevokeRole(AuthUserRevokeRoleRequest(name: "u", role: "r")),
    .authRoleRevokePermission(AuthRoleRevokePermissionRequest(role: "r", key: "x".bytes)),
    .authRoleDelete(AuthRoleDeleteRequest(role: "r")), grant(.write, "a", "c"), grant(.write, "x"),
  ])
  func `a loss restricts only the user that it concerns`(change: InternalRaftRequest.Body) {
    #expect(restricted(by: [change]) == ["u"])
  }

  @Test func `additions restrict nobody`() {
    let additions: [InternalRaftRequest.Body] = [
      .authUserAdd(AuthUserAddRequest(name: "unknown", password: "x")),
      .authRoleAdd(AuthRoleAddRequest(name: "s")),
      .authUserGrantRole(AuthUserGrantRoleRequest(user: "u", role: "s")), Self.grant(.read, "x"),
      Self.grant(.readwrite, "x"), Self.grant(.read, "a", "b"),
    ]
    #expect(restricted(by: additions).isEmpty)
  }

  @Test func `a user who is added again stays restricted`() {
    let changes: [InternalRaftRequest.Body] = [
      .authUserDelete(AuthUserDeleteRequest(name: "u")),
      .authUserAdd(AuthUserAddRequest(name: "u", password: "x")),
    ]
    #expect(restricted(by: changes) == ["u"])
  }

  @Test func `disabling authentication restricts everybody`() {
    #expect(restricted(by: [.authDisable(AuthDisableRequest())]) == ["root", "u", "unknown"])
  }

  @Test(arguments: [false, true])
  func `changes that a member has not seen restrict everybody`(bySnapshot: Bool) {
    #expect(auth.restrictions.revision(of: "u") < auth.revision)
    if bySnapshot { auth.install(replica.backend) } else { replica.restart() }
    #expect(auth.restrictions.revision(of: "u") == auth.revision)
  }

  @Test func `a full table restricts everybody`() {
    var restrictions = UserRestrictions(allAt: 1)
    restrictions.note(Key("u"), at: 2)
    restrictions.note(Key(Bytes(repeating: 1, count: Limits.Auth.restrictionBytes)), at: 3)
    #expect(["u", "unknown"].map(restrictions.revision(of:)) == [3, 3])
  }
}
