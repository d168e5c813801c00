import EtcdBackend
import EtcdBase
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdStateMachine
@testable import EtcdV2Tree

/// A leader's store replaces that of a member.
@Suite struct LoadedSnapshotTests {
  /// A state machine, its last applied index, and its backend.
  private final class Subject {
    let backend = MemoryBackend()
    let tree = V2Store()
    let stateMachine: StateMachine
    private var index: UInt64 = 0

    init() {
      stateMachine = StateMachine(
        backend: backend, v2: tree,
        membership: ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend),
        options: .init(quota: Quota(quotaBackendBytes: -1), seed: 1))
    }

    @discardableResult
    func apply(_ body: InternalRaftRequest.Body) -> ApplyResult {
      index += 1
      let request = InternalRaftRequest(
        body: body, header: RequestHeader(id: index, username: "root", authRevision: .max))
      let entry = Entry(term: 1, index: index, data: request.encoded())
      return stateMachine.apply(entry, now: Instant(nanoseconds: 0), needsReply: { _ in false }).result
    }

    func put(_ key: String, _ value: String, lease: Int64 = 0) {
      apply(.put(PutRequest(key: key.bytes, value: value.bytes, lease: lease)))
    }

    func add(_ user: String, hash: String) {
      apply(.authUserAdd(AuthUserAddRequest(name: user, hashedPassword: hash)))
    }

    var content: [String] {
      let all = try? stateMachine.store.range(RangeRequest(key: [0], rangeEnd: [0]))
      return (all?.kvs ?? []).map {
        "\(String(utf8: $0.key))=\(String(utf8: $0.value))@\($0.modRevision)/\($0.lease)"
      }
    }
  }

  @Test func `keys, leases, revision and compaction are the leader's afterwards`() throws {
    let leader = Subject()
    leader.apply(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 7)))
    for number in 0..<500 { leader.put("k\(number)", "v\(number)", lease: number % 3 == 0 ? 7 : 0) }
    leader.put("k3", "free")
    leader.apply(.deleteRange(DeleteRangeRequest(key: "k6".bytes)))
    leader.apply(.compaction(CompactionRequest(revision: 300)))
    let behind = Subject()
    behind.apply(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 8)))
    for number in 0..<50 { behind.put("old\(number)", "x", lease: 8) }
    let generation = behind.stateMachine.store.generation

    let arrived = LoadedSnapshot(backend: leader.backend, options: behind.stateMachine.lessor.options)
    #expect(behind.content.count == 50, "nothing has happened yet")
    try behind.stateMachine.install(arrived, v2: leader.tree.save())
    #expect(behind.content == leader.content && behind.content.count == 499)
    #expect(behind.stateMachine.store.currentRevision == leader.stateMachine.store.currentRevision)
    #expect(behind.stateMachine.store.compactRevision == 300)
    #expect(behind.stateMachine.store.generation == generation + 1)
    #expect(behind.stateMachine.store.keys(of: LeaseID(7)) == leader.stateMachine.store.keys(of: LeaseID(7)))
    #expect(behind.stateMachine.store.keys(of: LeaseID(7)).count == 165)
    #expect(behind.stateMachine.store.keys(of: LeaseID(8)).isEmpty)
    #expect(arrived.store.keyCount == 50, "the former content, to be given back elsewhere")
    arrived.empty()
    #expect(arrived.store.keyCount == 0 && behind.content.count == 499)
  }

  /// Two members with the same users, of whom "cert" has no password.
  private func withUsers() -> (leader: Subject, behind: Subject) {
    let both = [Subject(), Subject()]
    for subject in both {
      for name in ["root", "same", "replaced"] { subject.add(name, hash: "$" + name) }
      subject.apply(.authUserAdd(AuthUserAddRequest(name: "cert", options: UserAddOptions(noPassword: true))))
      subject.apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "root", role: "root")))
      subject.apply(.authEnable(AuthEnableRequest()))
    }
    both[1].stateMachine.auth.tokens.assign("token", to: "replaced", now: Instant(nanoseconds: 0))
    return (both[0], both[1])
  }

  @Test(arguments: [true, false])
  func `tokens and open calls survive only if their users cannot have changed`(haveUsersChanged: Bool) throws {
    let (leader, behind) = withUsers()
    let auth = behind.stateMachine.auth
    let callers = ["same", "replaced", "cert"].map { Credential(user: $0, revision: auth.revision) }
    if haveUsersChanged {
      leader.apply(.authUserDelete(AuthUserDeleteRequest(name: "replaced")))
      leader.add("replaced", hash: "$another")
    }
    try behind.stateMachine.install(
      LoadedSnapshot(backend: leader.backend, options: LessorOptions()), v2: leader.tree.save())
    #expect((auth.credential(ofToken: "token", now: Instant(nanoseconds: 0)) == nil) == haveUsersChanged)
    #expect(
      callers.map { auth.standingAccess(of: $0) == .refused(.userUncertain) }
        == [false, haveUsersChanged, haveUsersChanged])
    #expect(
      auth.standingAccess(of: Credential(user: "cert", revision: auth.revision)) != .refused(.userUncertain))
  }

  @Test func `what is written afterwards goes to the store that arrived`() throws {
    let leader = Subject()
    leader.put("a", "1")
    let behind = Subject()
    for number in 0..<9 { behind.put("old", "\(number)") }
    try behind.stateMachine.install(
      LoadedSnapshot(backend: leader.backend, options: behind.stateMachine.lessor.options),
      v2: leader.tree.save()
    )
    leader.backend.commitAndWait()
    #expect(behind.stateMachine.store.currentRevision == 2)
    var changes: [Change] = []
    _ = try behind.stateMachine.store.put(PutRequest(key: "b".bytes, value: "2".bytes), into: &changes)
    #expect(behind.content == ["a=1@2/0", "b=2@3/0"])
    leader.backend.commitAndWait()
    #expect(Store(backend: leader.backend, leases: TestLeases()).keyCount == 2)
  }
}
