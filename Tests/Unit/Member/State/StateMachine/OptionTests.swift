import EtcdBackend
import EtcdBase
import EtcdV2Tree
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdStateMachine

/// No option may change what an entry writes. See `StateMachine.Options`.
@Suite struct OptionTests {
  private typealias Change = @Sendable (inout StateMachine.Options) -> Void

  /// Other values for each option, by its name.
  private static let variations: [String: [Change]] = [
    "quota": [{ $0.quota = Quota(quotaBackendBytes: 1) }, { $0.quota = Quota(quotaBackendBytes: 17_000) }],
    "watchProgressInterval": [{ $0.watchProgressInterval = .milliseconds(100) }],
    "seed": [{ $0.seed = 99 }],
    "tokens": [{ $0.tokens = .signed }, { $0.tokens = .none }, { $0.tokens = .simple(ttl: .zero) }],
    "hashPassword": [{ $0.hashPassword = { "hash of \($0)".bytes } }],
    "lessor.minimumTTL": [{ $0.lessor.minimumTTL = 1 }, { $0.lessor.minimumTTL = 5_000 }],
    "lessor.checkpointInterval": [{ $0.lessor.checkpointInterval = .seconds(1) }],
    "lessor.checkpoints": [{ $0.lessor.checkpoints = true }],
    "lessor.persistsCheckpoints": [{ $0.lessor.persistsCheckpoints = true }],
  ]

  /// The options of the tools that replay a log.
  private static let plain = StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: 0)

  @Test func `every option has its variations here`() {
    let own = Mirror(reflecting: Self.plain).children.compactMap(\.label).filter { $0 != "lessor" }
    let ofLessor = Mirror(reflecting: Self.plain.lessor).children.compactMap(\.label).map { "lessor." + $0 }
    #expect((own + ofLessor).sorted() == Self.variations.keys.sorted())
  }

  @Test(arguments: variations.keys.sorted())
  func `a log writes the same under each value of an option`(option: String) throws {
    for change in try #require(Self.variations[option]) {
      var options = Self.plain
      change(&options)
      try expectAlike(options, varied: [option])
    }
  }

  @Test func `a log writes the same when all options differ`() throws {
    var options = Self.plain
    for changes in Self.variations.values { changes[0](&options) }
    try expectAlike(options, varied: Set(Self.variations.keys))
  }

  @Test func `a replay that stores no checkpoints clears the one that a member has stored`() throws {
    let backend = MemoryBackend()
    let member = Lessor(backend: backend, options: LessorOptions(persistsCheckpoints: true))
    let now = Instant(nanoseconds: 0)
    _ = try member.grant(LeaseID(1), ttl: 1_000, now: now)
    member.checkpoint(LeaseID(1), remainingTTL: 100)
    // The lease was renewed.
    Lessor(backend: backend, options: LessorOptions()).checkpoint(LeaseID(1), remainingTTL: 0)
    let restored = Lessor(backend: backend, options: LessorOptions())
    restored.promote(now: now, extension: .zero)
    #expect(restored.state(of: LeaseID(1), now: now)?.remaining == 1_000)
  }

  /// Compares the stores after each entry.
  private func expectAlike(_ options: StateMachine.Options, varied: Set<String>) throws {
    let (first, second) = (Self.stateMachine(Self.plain), Self.stateMachine(options))
    second.lessor.promote(now: Instant(nanoseconds: 0), extension: .zero)
    for (place, body) in Self.log.enumerated() {
      let header = RequestHeader(id: 1, username: "root", authRevision: first.auth.revision)
      let data = InternalRaftRequest(body: body, header: header).encoded()
      let entry = Entry(term: 1, index: UInt64(place + 1), data: data)
      let result = first.apply(entry, now: Instant(nanoseconds: 0)) { _ in false }.result
      _ = second.apply(entry, now: Instant(nanoseconds: Int64(place) * 1_000_000_000)) { _ in true }
      if case .failed(let status) = result, status != .noSpace { Issue.record("\(body) failed: \(status)") }
      try #require(try content(first, varied) == content(second, varied), "after \(body)")
    }
  }

  private static func stateMachine(_ options: StateMachine.Options) -> StateMachine {
    let (backend, tree) = (MemoryBackend(), V2Store())
    let membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    membership.add(MemberRecord(id: MemberID(1), peerURLs: ["http://a:2380"]))
    return StateMachine(backend: backend, v2: tree, membership: membership, options: options)
  }

  /// All rows and the v2 tree, without the field that a varied option is allowed to decide.
  private func content(_ state: StateMachine, _ varied: Set<String>) throws -> [String] {
    state.store.finishCompactions()
    var rows = [String(utf8: state.v2.save())]
    for bucket in Bucket.allCases {
      var pairs: [(Bytes, Bytes)] = []
      state.backend.frozenView().scan(bucket) {
        pairs.append((Bytes($0), Bytes($1)))
        return true
      }
      for (key, var value) in pairs {
        if bucket == .lease, varied.contains("lessor.persistsCheckpoints") {
          var lease = try LeaseRecord(decoding: value)
          lease.remainingTTL = 0
          value = lease.encoded()
        } else if bucket == .authUsers, key == "clear".bytes, varied.contains("hashPassword") {
          var user = try AuthUser(decoding: value)
          user.password = []
          value = user.encoded()
        }
        rows.append("\(bucket.name) \(hex(key)) \(hex(value))")
      }
    }
    return rows
  }

  private static func put(_ key: String, lease: Int64 = 0) -> PutRequest {
    PutRequest(key: key.bytes, value: Bytes(repeating: 7, count: 200), lease: lease)
  }

  private static let log: [InternalRaftRequest.Body] = [
    .clusterVersionSet(ClusterVersionSetRequest(ver: "3.5.0")),
    .v2(V2Request(method: "PUT", path: "/0/members/1/attributes", val: "{\"name\":\"a\"}")),
    .v2(V2Request(method: "PUT", path: "/1/k", val: "v")),
    .put(put("a")), .put(put("b")), .put(put("a")),
    .leaseGrant(LeaseGrantRequest(ttl: 1, id: 1)), .leaseGrant(LeaseGrantRequest(ttl: 1_000, id: 2)),
    .put(put("c", lease: 1)), .put(put("d", lease: 2)),
    .leaseCheckpoint(LeaseCheckpointRequest(checkpoints: [LeaseCheckpoint(id: 2, remainingTTL: 700)])),
    .leaseCheckpoint(LeaseCheckpointRequest(checkpoints: [LeaseCheckpoint(id: 2, remainingTTL: 0)])),
    .txn(
      TxnRequest(success: [
        RequestOp(request: .requestPut(put("e"))),
        RequestOp(request: .requestRange(RangeRequest(key: [0], rangeEnd: [0]))),
        RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: "b".bytes, prevKv: true))),
      ])),
    .leaseRevoke(LeaseRevokeRequest(id: 1)),
    .compaction(CompactionRequest(revision: 5)),
    .authUserAdd(AuthUserAddRequest(name: "root", hashedPassword: "aGFzaA==")),
    .authUserGrantRole(AuthUserGrantRoleRequest(user: "root", role: "root")),
    // As members of 3.4 send it.
    .authUserAdd(AuthUserAddRequest(name: "clear", password: "x")),
    .authUserChangePassword(AuthUserChangePasswordRequest(name: "clear", password: "y")),
    .authRoleAdd(AuthRoleAddRequest(name: "r")),
    .authRoleGrantPermission(AuthRoleGrantPermissionRequest(name: "r", perm: Permission(key: "a".bytes))),
    .authUserGrantRole(AuthUserGrantRoleRequest(user: "clear", role: "r")),
    .authEnable(AuthEnableRequest()),
    .authenticate(InternalAuthenticateRequest(name: "clear", simpleToken: "t")),
    .put(put("f")),
    .alarm(AlarmRequest(action: .activate, memberID: 1, alarm: .nospace)),
    .put(put("refused")),
    .deleteRange(DeleteRangeRequest(key: "e".bytes, rangeEnd: "g".bytes, prevKv: true)),
    .alarm(AlarmRequest(action: .deactivate, memberID: 1, alarm: .nospace)),
    .authRoleDelete(AuthRoleDeleteRequest(role: "r")),
    .authUserDelete(AuthUserDeleteRequest(name: "clear")),
    .authDisable(AuthDisableRequest()),
  ]
}
