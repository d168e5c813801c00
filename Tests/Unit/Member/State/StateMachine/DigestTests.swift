import EtcdBackend
import EtcdBase
import EtcdV2Tree
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdStateMachine

@Suite struct DigestTests {
  /// The digest of a member that applies the requests and then a compaction at revision 3.
  private func digest(_ bodies: [InternalRaftRequest.Body], minimumTTL: Int64 = 2) throws -> StateDigest {
    try #require(member(bodies, minimumTTL: minimumTTL).digests.newest)
  }

  private func member(_ bodies: [InternalRaftRequest.Body], minimumTTL: Int64 = 2) -> (
    state: StateMachine, digests: StateDigests
  ) {
    let (backend, tree) = (MemoryBackend(), V2Store())
    let membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    for id: UInt64 in [1, 2] { membership.add(MemberRecord(id: MemberID(id), peerURLs: ["http://a:\(id)"])) }
    var options = StateMachine.Options(quota: Quota(quotaBackendBytes: 0), seed: UInt64(minimumTTL))
    options.lessor.minimumTTL = minimumTTL
    let state = StateMachine(backend: backend, v2: tree, membership: membership, options: options)
    let hashes = CompactionHashes(store: state.store, isEnabled: true, log: .silent)
    let digests = StateDigests(state, hashes, replayedThrough: 0) { $1($0.digest) }
    for (place, body) in (bodies + [.compaction(CompactionRequest(revision: 3))]).enumerated() {
      let data = InternalRaftRequest(body: body, header: RequestHeader(id: 1)).encoded()
      let entry = Entry(term: 1, index: UInt64(place + 1), data: data)
      let applied = state.apply(entry, now: Instant(nanoseconds: 0)) { _ in false }
      if entry.isCompaction { digests.applied(entry, applied.result) }
    }
    while hashes.step() {}
    return (state, digests)
  }

  private static func put(_ value: String) -> InternalRaftRequest.Body {
    .put(PutRequest(key: [1], value: value.bytes))
  }
  private static let usual = [put("a"), put("b"), .leaseGrant(LeaseGrantRequest(ttl: 1, id: 5))]

  @Test func `members with other options have the same digest, also as JSON`() throws {
    let own = try digest(Self.usual)
    #expect(try digest(Self.usual, minimumTTL: 30) == own && own.parts.count == StateDigest.Part.allCases.count)
    #expect(StateDigest.parts(json: own.json) == own.parts)
  }

  @Test(arguments: [
    (StateDigest.Part.keys, [put("a"), put("c"), usual[2]]),
    (.leases, usual + [.leaseRevoke(LeaseRevokeRequest(id: 5))]),
    (.users, usual + [.authRoleAdd(AuthRoleAddRequest(name: "r"))]),
    (.v2Keys, usual + [.v2(V2Request(method: "PUT", path: "/1/a", val: "b"))]),
    (.revision, usual + [put("c")]),
  ])
  func `a difference shows in its part alone`(part: StateDigest.Part, bodies: [InternalRaftRequest.Body]) throws
  {
    let (own, other) = (try digest(Self.usual), try digest(bodies))
    #expect(StateDigest.Part.allCases.filter { own.parts[$0] != other.parts[$0] } == [part])
  }

  @Test func `the digests of a store are dropped when a snapshot replaces it`() throws {
    let (state, digests) = member(Self.usual)
    let index = try #require(digests.newest).index
    try state.install(LoadedSnapshot(backend: MemoryBackend(), options: LessorOptions()), v2: state.v2.save())
    #expect(digests.newest == nil && digests.digest(at: index) == nil)
  }

  @Test func `a member whose compaction fails has a digest too`() throws {
    let (own, other) = (try digest(Self.usual), try digest([Self.put("a")]))
    #expect(other.parts[.keys] == nil && other.parts[.revision] != own.parts[.revision])
  }
}

@Suite struct WitnessViewTests {
  @Test func `a witness keeps the data of entries about members, and no other`() {
    func keeps(_ data: Bytes, _ type: EntryType = .normal) -> Bool {
      Entry(type: type, term: 1, index: 2, data: data).forWitness.data != nil
    }
    #expect(!keeps(InternalRaftRequest(body: .put(PutRequest(key: [1]))).encoded()))
    #expect(!keeps(InternalRaftRequest(body: .authUserAdd(AuthUserAddRequest(name: "u"))).encoded()))
    #expect(!keeps(V2Request(id: 1, method: "PUT", path: "/1/a", val: "b").encoded()))
    #expect(keeps(V2Request(id: 1, method: "PUT", path: MembershipPath.attributes(MemberID(1))).encoded()))
    #expect(keeps(ConfChange(type: .removeNode, nodeID: 1).encoded(), .confChange))
  }

  @Test func `its snapshot has the members and the version, and no key`() throws {
    let whole = ClusterMembership(clusterID: ClusterID(1), tree: V2Store(), backend: nil)
    var witness = MemberRecord(id: MemberID(1), peerURLs: ["http://a:1"])
    witness.isWitness = true
    whole.add(witness)
    whole.updateAttributes(of: witness.id, name: "w", clientURLs: [])
    whole.remove(MemberID(2))
    whole.setVersion(.v35)
    _ = whole.applyToTree(V2Request(method: "PUT", path: "/1/a", val: "b"))

    let small = ClusterMembership(clusterID: ClusterID(1), tree: V2Store(), backend: nil)
    try small.tree.recover(ClusterMembership.treeForWitness(whole.tree.makeImage().json))
    try small.recover()
    #expect(small.members == whole.members && small.removed == whole.removed && small.version == .v35)
    #expect(whole.tree.hasClientData && !small.tree.hasClientData)
  }
}
