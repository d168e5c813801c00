import Base
import Storage
import Testing
import Wire

@testable import StateMachine
@testable import V2Tree

@Suite struct ClusterVersionPolicyTests {
  private func version(_ text: String) -> SemanticVersion? { SemanticVersion(text + ".0") }

  @Test(arguments: [
    // current, lowest, target, next
    ("", "", "", "3.0"), ("", "3.4", "", "3.4"), ("", "3.5", "", "3.5"),
    ("3.4", "3.5", "", "3.5"), ("3.0", "3.5", "", "3.5"), ("3.5", "3.5", "", ""), ("3.5", "", "", ""),
    // A 3.4 with --next-cluster-version-compatible came in.
    ("3.5", "3.4", "", "3.4"), ("3.5", "3.3", "", ""),
    // A cluster of 3.6 stays one when a member of ours comes in, and goes down only when it is told to.
    ("3.6", "3.5", "", ""), ("3.6", "3.5", "3.5", "3.5"), ("3.6", "3.4", "3.5", ""),
    // Held.
    ("3.4", "3.5", "3.4", ""), ("3.5", "3.5", "3.4", ""), ("3.5", "3.4", "3.4", "3.4"),
  ])
  func `the leader follows the lowest member, or the target`(
    _ example: (current: String, lowest: String, target: String, next: String)
  ) {
    let policy = ClusterVersionPolicy(
      own: SemanticVersion(major: 3, minor: 5, patch: 30), lowest: version(example.lowest),
      target: version(example.target))
    #expect(policy.next(after: version(example.current)) == version(example.next))
  }

  @Test func `a downgrade ends when all members are of its target`() throws {
    let target = try #require(version("3.5"))
    let policy = ClusterVersionPolicy(own: target, lowest: target, target: target)
    let patched = try #require(SemanticVersion("3.5.30"))
    let later = try #require(SemanticVersion("3.6.1"))
    #expect(policy.hasReachedTarget([target, patched], current: target))
    #expect(!policy.hasReachedTarget([target, later], current: target))
    #expect(!policy.hasReachedTarget([target], current: version("3.6")))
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
