import EtcdBackend
import EtcdBase
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdStateMachine
@testable import EtcdV2Tree

@Suite struct ClusterVersionPolicyTests {
  private func version(_ text: String) -> SemanticVersion? { SemanticVersion(text + ".0") }

  /// One member of ours, and the Go members of these versions. "?" stands for a member that is silent.
  private func policy(go: String, target: String, preferred: SemanticVersion = .v35) -> ClusterVersionPolicy {
    ClusterVersionPolicy(
      ours: [SemanticVersion(major: 3, minor: 7, patch: 1)],
      go: go.split(separator: " ").compactMap { SemanticVersion($0 + ".9") }, isComplete: !go.contains("?"),
      preferred: preferred, target: version(target))
  }

  @Test(arguments: [
    // current, Go members, target, next
    ("", "?", "", "3.0"), ("", "3.4", "", "3.4"), ("", "3.5", "", "3.5"), ("", "3.7 3.6", "", "3.6"),
    ("3.4", "3.5", "", "3.5"), ("3.0", "3.5", "", "3.5"), ("3.5", "3.5", "", ""), ("3.5", "?", "", ""),
    ("3.6", "3.7", "", "3.7"), ("3.6", "3.7 ?", "", ""),
    // Without Go members a cluster goes up to 3.5, and stays where it is from there on.
    ("", "", "", "3.5"), ("3.4", "", "", "3.5"), ("3.5", "", "", ""), ("3.6", "", "", ""), ("3.7", "", "", ""),
    // A 3.4 with --next-cluster-version-compatible came in.
    ("3.5", "3.4", "", "3.4"), ("3.5", "3.3", "", ""),
    // A later cluster goes down only when it is told to.
    ("3.6", "3.5", "", ""), ("3.6", "3.5", "3.5", "3.5"), ("3.6", "3.4", "3.5", ""),
    ("3.7", "3.7", "3.6", "3.6"), ("3.6", "3.7", "3.6", ""), ("3.7", "", "3.5", "3.5"),
    ("3.5", "", "3.6", "3.6"),
    // Held.
    ("3.4", "3.5", "3.4", ""), ("3.5", "3.5", "3.4", ""), ("3.5", "3.4", "3.4", "3.4"), ("3.4", "", "3.4", ""),
  ])
  func `the leader follows the lowest Go member, or the target`(
    _ example: (current: String, go: String, target: String, next: String)
  ) {
    #expect(
      policy(go: example.go, target: example.target).next(after: version(example.current))
        == version(example.next))
  }

  @Test func `a cluster goes up to the version that it prefers, but not past a member`() {
    #expect(policy(go: "", target: "", preferred: .v37).next(after: .v35) == .v37)
    #expect(policy(go: "3.6", target: "", preferred: .v37).next(after: .v35) == .v36)
    #expect(!policy(go: "3.6", target: "3.6", preferred: .v37).hasReachedTarget(current: .v36))
    let withEarlierRelease = ClusterVersionPolicy(
      ours: [.v37, SemanticVersion(major: 3, minor: 5, patch: 30)], go: [], isComplete: true, preferred: .v37,
      target: nil)
    #expect(withEarlierRelease.next(after: .v35) == nil && withEarlierRelease.next(after: .v36) == nil)
  }

  @Test(arguments: [
    // current, Go members, target
    ("3.5", "3.5", "3.5", true), ("3.5", "3.5 3.6", "3.5", false), ("3.6", "3.5", "3.5", false),
    ("3.5", "", "3.5", true),
    ("3.6", "3.6", "3.6", true), ("3.6", "3.6 ?", "3.6", false), ("3.6", "", "3.6", false),
    ("3.4", "3.4", "3.4", false), ("3.4", "", "3.4", false),
  ])
  func `a downgrade ends when all Go members are of its target`(
    _ example: (current: String, go: String, target: String, ends: Bool)
  ) {
    #expect(
      policy(go: example.go, target: example.target).hasReachedTarget(current: version(example.current))
        == example.ends)
  }
}

@Suite struct VersionEntryTests {
  private let backend = MemoryBackend()
  private let tree = V2Store()
  private let membership: ClusterMembership
  private let stateMachine: StateMachine

  init() {
    membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    stateMachine = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: .init(quota: Quota(quotaBackendBytes: -1), seed: 1))
    membership.add(MemberRecord(id: MemberID(7), peerURLs: ["http://a:1"]))
  }

  private func apply(_ body: InternalRaftRequest.Body, index: UInt64) {
    let data = InternalRaftRequest(body: body, header: RequestHeader(id: index)).encoded()
    let entry = Entry(type: .normal, term: 1, index: index, data: data)
    _ = stateMachine.apply(entry, now: Instant(nanoseconds: 0), needsReply: { _ in false })
  }

  private func restarted() throws -> ClusterMembership {
    let again = V2Store()
    try again.recover(tree.save())
    let found = ClusterMembership(clusterID: ClusterID(1), tree: again, backend: backend)
    try found.recover()
    return found
  }

  @Test func `entries of 3.6 set the version and the attributes, also when they come again after a crash`()
    throws
  {
    backend.consistentIndex = 9
    apply(.clusterVersionSet(ClusterVersionSetRequest(ver: "3.6.0")), index: 1)
    let attributes = MemberAttributes(name: "a", clientUrls: ["http://a:2"])
    apply(
      .clusterMemberAttrSet(ClusterMemberAttrSetRequest(memberID: 7, memberAttributes: attributes)), index: 2)
    let found = try restarted()
    #expect(found.version?.text == "3.6.0")
    #expect(found[MemberID(7)]?.name == "a" && found[MemberID(7)]?.clientURLs == ["http://a:2"])
  }

  @Test(arguments: [("3.6.0", 1), ("3.7.0", 0)])
  func `from version 3.7 on, a range that fails stops the writes of its transaction`(version: String, keys: Int)
  {
    membership.add(MemberRecord(id: MemberID(8), peerURLs: ["http://b:1"]))
    apply(.clusterVersionSet(ClusterVersionSetRequest(ver: version)), index: 1)
    let range = RequestOp(request: .requestRange(RangeRequest(key: [1], revision: 99)))
    apply(.txn(TxnRequest(success: [range, RequestOp(request: .requestPut(PutRequest(key: [1])))])), index: 2)
    #expect(stateMachine.store.keyCount == keys)
  }

  @Test(arguments: [("3.5.0", 0), ("3.6.0", 40)])
  func `from version 3.6 on, checkpoints of leases are stored`(version: String, stored: Int64) throws {
    apply(.clusterVersionSet(ClusterVersionSetRequest(ver: version)), index: 1)
    apply(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 5)), index: 2)
    apply(
      .leaseCheckpoint(LeaseCheckpointRequest(checkpoints: [LeaseCheckpoint(id: 5, remainingTTL: 40)])),
      index: 3)
    #expect(
      try LeaseRecord(decoding: #require(backend.get(.lease, Lessor.rowKey(LeaseID(5))))).remainingTTL == stored
    )
  }

  @Test func `the storage version follows the cluster version, and is left out before 3.6`() {
    for (index, version) in ["3.7.0", "3.6.0", "3.5.0"].enumerated() {
      apply(.clusterVersionSet(ClusterVersionSetRequest(ver: version)), index: UInt64(index + 1))
      #expect(backend.get(.meta, MetaKey.storageVersion.bytes) == (version == "3.5.0" ? nil : version.bytes))
    }
  }

  @Test func `an announced downgrade is stored as Go stores it`() throws {
    apply(.downgradeInfoSet(DowngradeInfoSetRequest(enabled: true, ver: "3.5.0")), index: 1)
    #expect(
      backend.get(.cluster, "downgrade".bytes) == #"{"target-version":"3.5.0","enabled":true}"#.bytes)
    #expect(try restarted().downgradeTarget?.text == "3.5.0")
    apply(.downgradeInfoSet(DowngradeInfoSetRequest()), index: 2)
    #expect(membership.downgradeTarget == nil)
    #expect(try restarted().downgradeTarget == nil)
  }

  @Test func `a held version survives a restart, and ends with the next version`() throws {
    _ = membership.applyToTree(
      V2Request(method: "PUT", path: MembershipPath.version, val: "3.4.0", quorum: true))
    #expect(membership.isHeld && membership.version?.text == "3.4.0")
    #expect(try restarted().downgradeTarget?.text == "3.4.0")
    // Go members of 3.5 would end if they found this row.
    #expect(backend.get(.cluster, "downgrade".bytes) == nil)
    _ = membership.applyToTree(V2Request(method: "PUT", path: MembershipPath.version, val: "3.5.0"))
    #expect(!membership.isHeld)
    #expect(try !restarted().isHeld)
  }
}
