import EtcdBackend
import EtcdBase
import EtcdGolden
import EtcdWire
import Testing

@testable import EtcdStateMachine
@testable import EtcdV2Tree

@Suite struct ClusterMembershipTests {
  private let tree = V2Store()
  private let backend = MemoryBackend()
  private let membership: ClusterMembership

  init() { membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend) }

  private func member(_ id: UInt64, _ url: String, isLearner: Bool = false, name: String = "") -> MemberRecord {
    MemberRecord(id: MemberID(id), peerURLs: [url], isLearner: isLearner, name: name)
  }

  private func change(
    _ type: ConfChangeType, _ member: MemberRecord, isPromotion: Bool = false
  ) -> ConfChange {
    ConfChange(
      type: type, nodeID: member.id.rawValue, context: member.changeContext(isPromotion: isPromotion))
  }

  private func refusal(_ change: ConfChange) -> MembershipError? {
    do throws(MembershipError) {
      try membership.validate(change)
      return nil
    } catch {
      return error
    }
  }

  @Test func `IDs are those of Go`() {
    func id(_ port: Int) -> MemberID {
      MemberRecord(name: "m", peerURLs: ["http://127.0.0.1:\(port)"], clusterToken: "tok-interop").id
    }
    #expect(id(42191).hex == "6945ef485cb44bfc")
    #expect(id(42192).hex == "ef682e59c713f921")
    #expect(id(42193).hex == "9b179123b67580be")
    #expect(MemberRecord.clusterID(of: [id(42192), id(42191), id(42193)]).hex == "cf1fa5b75c71155a")
    let late = MemberRecord(
      name: "", peerURLs: ["http://127.0.0.1:42194"], clusterToken: "", unixSeconds: 1_795_426_372)
    #expect(late.id.hex == "5aadb5c4aeaf1db5")
  }

  @Test func `records are written as Go writes them`() throws {
    let first = MemberRecord(
      id: MemberID(7_585_732_241_447_472_124), peerURLs: ["http://127.0.0.1:42191"], name: "m1")
    #expect(
      String(utf8: first.json)
        == #"{"id":7585732241447472124,"peerURLs":["http://127.0.0.1:42191"],"name":"m1"}"#)
    let learner = member(5, "http://a?x=1&y=2", isLearner: true)
    #expect(
      String(utf8: learner.changeContext(isPromotion: true))
        == #"{"id":5,"peerURLs":["http://a?x=1\u0026y=2"],"isLearner":true,"isPromote":true}"#)
    #expect(learner.attributesJSON == "{}")
    #expect(MemberRecord(json: learner.json) == learner)
    #expect(MemberRecord.readList(MemberRecord.list([first, learner])) == [learner, first])
    for text in ["", "[]", "{}", #"{"id":"5"}"#, #"{"id":5,"peerURLs":3}"#] {
      #expect(MemberRecord(json: text.bytes) == nil)
    }
    #expect(MemberRecord(json: #"{"id":5,"peerURLs":null}"#.bytes)?.peerURLs == [])
  }

  @Test func `members come back from a snapshot of Go`() throws {
    try tree.recover(V2Golden.snapshot.bytes)
    try membership.recover()
    #expect(membership.ids.map(\.hex) == ["6945ef485cb44bfc", "9b179123b67580be", "ef682e59c713f921"])
    #expect(membership.members.map(\.name) == ["m1", "m3", "m2"])
    #expect(membership.voters.count == 3 && membership.removed.isEmpty)
    #expect(membership.version?.text == "3.4.0")
    #expect(membership.clientURLs.first == "http://127.0.0.1:42171")
  }

  @Test func `changes reach the tree, the buckets and the next start`() throws {
    let one = member(0x10, "http://a", name: "one")
    let two = member(0x20, "http://b", isLearner: true)
    for it in [one, two] { try membership.apply(change(it.isLearner ? .addLearnerNode : .addNode, it)) }
    #expect(
      try tree.get("/0/members/20/raftAttributes").node.value == #"{"peerURLs":["http://b"],"isLearner":true}"#)
    try membership.apply(change(.addNode, two, isPromotion: true))
    #expect(membership[MemberID(0x20)]?.isLearner == false)
    try membership.apply(change(.removeNode, one))
    #expect(membership.isRemoved(MemberID(0x10)) && membership[MemberID(0x10)] == nil)
    #expect(backend.pairs(.members).map { String(utf8: $0.key) } == ["20"])
    #expect(String(utf8: backend.pairs(.members)[0].value) == #"{"id":32,"peerURLs":["http://b"]}"#)
    #expect(backend.get(.membersRemoved, "10".bytes) == "removed".bytes)
    #expect(tree.index == 5, "one index for each write, as Go counts")

    let again = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    try again.recover()
    #expect(again.members == membership.members && again.removed == membership.removed)
  }

  @Test func `changes are refused as Go refuses them`() throws {
    for it in [member(1, "http://a"), member(2, "http://b", isLearner: true), member(3, "http://c")] {
      membership.add(it)
    }
    membership.remove(MemberID(3))
    #expect(refusal(change(.addNode, member(3, "http://d"))) == .idRemoved)
    #expect(refusal(change(.addNode, member(1, "http://d"))) == .idExists)
    #expect(refusal(change(.addNode, member(4, "http://a"))) == .peerURLExists)
    #expect(refusal(change(.addNode, member(4, "http://c"))) == nil)
    #expect(refusal(change(.addLearnerNode, member(4, "http://d", isLearner: true))) == .tooManyLearners)
    membership.maxLearners = 2
    #expect(refusal(change(.addLearnerNode, member(4, "http://d", isLearner: true))) == nil)
    #expect(refusal(change(.addNode, member(2, ""), isPromotion: true)) == nil)
    #expect(refusal(change(.addNode, member(1, ""), isPromotion: true)) == .notLearner)
    #expect(refusal(change(.addNode, member(9, ""), isPromotion: true)) == .idNotFound)
    #expect(refusal(change(.removeNode, member(9, ""))) == .idNotFound)
    #expect(refusal(change(.updateNode, member(9, ""))) == .idNotFound)
    #expect(refusal(change(.updateNode, member(2, "http://a"))) == .peerURLExists)
    #expect(refusal(change(.updateNode, member(2, "http://b"))) == nil)
    #expect(refusal(ConfChange(type: .addNode, nodeID: 8)) == .unreadableContext)
    #expect(MembershipError.tooManyLearners.text == "membership: too many learner members in cluster")
  }

  @Test func `new URLs do not promote a learner`() throws {
    membership.add(member(2, "http://b", isLearner: true))
    try membership.apply(change(.updateNode, member(2, "http://new")))
    #expect(membership[MemberID(2)] == member(2, "http://new", isLearner: true))
    try membership.recover()
    #expect(membership[MemberID(2)]?.isLearner == true)
  }

  @Test func `members known before the log are no obstacle to it`() throws {
    let one = member(1, "http://a", name: "one")
    membership.adopt([one], clusterID: ClusterID(9))
    #expect(membership.clusterID == ClusterID(9) && membership.ids == [MemberID(1)])
    #expect(refusal(change(.addNode, one)) == nil)
    try membership.apply(change(.addNode, one))
    #expect(refusal(change(.addNode, one)) == .idExists)
    #expect(tree.index == 1)
  }

  @Test func `versions compare by number`() {
    #expect(SemanticVersion("3.4.23") == SemanticVersion(major: 3, minor: 4, patch: 23))
    #expect(SemanticVersion("3.4.23+swift")?.clusterVersion.text == "3.4.0")
    #expect(SemanticVersion(major: 3, minor: 10) > SemanticVersion(major: 3, minor: 9, patch: 99))
    for text in ["", "3.4", "3.4.x", "3.4.5.6", "not_decided", "-1.2.3"] {
      #expect(SemanticVersion(text) == nil)
    }
  }
}

@Suite struct StrictReconfigurationTests {
  private func members(started: Int, fresh: Int = 0, learners: Int = 0) -> [MemberRecord] {
    (0..<started + fresh + learners).map { place in
      MemberRecord(
        id: MemberID(UInt64(place + 1)), peerURLs: [], isLearner: place >= started + fresh,
        name: place < started ? "m\(place)" : "")
    }
  }

  private func refusal(_ body: () throws(RPCStatus) -> Void) -> RPCStatus? {
    do throws(RPCStatus) {
      try body()
      return nil
    } catch {
      return error
    }
  }

  private func strict(_ members: [MemberRecord], down: Set<UInt64> = []) -> StrictReconfiguration {
    StrictReconfiguration(members: members) { !down.contains($0.rawValue) }
  }

  @Test func `adding needs a quorum of started and of connected`() {
    func add(_ check: StrictReconfiguration, learner: Bool = false) -> RPCStatus? {
      refusal { () throws(RPCStatus) in try check.checkAdd(isLearner: learner) }
    }
    #expect(add(strict(members(started: 1))) == nil)
    #expect(add(strict(members(started: 1, fresh: 1))) == .notEnoughStartedMembers)
    #expect(add(strict(members(started: 2))) == nil)
    #expect(add(strict(members(started: 2, fresh: 1))) == .notEnoughStartedMembers)
    #expect(add(strict(members(started: 3))) == nil)
    #expect(add(strict(members(started: 3), down: [2])) == .unhealthy)
    #expect(add(strict(members(started: 3), down: [2]), learner: true) == nil)
    #expect(add(strict(members(started: 3), down: [2, 3]), learner: true) == .unhealthy)
    #expect(add(strict(members(started: 5), down: [2])) == nil)
    #expect(add(strict(members(started: 1, fresh: 1)), learner: true) == nil)
    #expect(add(strict(members(started: 3, learners: 1), down: [4])) == nil)
  }

  @Test func `removing keeps a quorum of active members`() {
    func remove(_ check: StrictReconfiguration, _ id: UInt64, active: Bool = true) -> RPCStatus? {
      refusal { () throws(RPCStatus) in try check.checkRemove(MemberID(id), isActive: active) }
    }
    #expect(remove(strict(members(started: 3)), 1) == nil)
    #expect(remove(strict(members(started: 3), down: [2]), 1) == .unhealthy)
    #expect(remove(strict(members(started: 3), down: [2]), 2, active: false) == nil)
    #expect(remove(strict(members(started: 1, fresh: 1)), 1) == .notEnoughStartedMembers)
    #expect(remove(strict(members(started: 1, fresh: 1)), 2) == nil)
    #expect(remove(strict(members(started: 1, learners: 1)), 2) == nil)
    #expect(remove(strict(members(started: 1)), 1) == .notEnoughStartedMembers)
  }

  @Test func `only a started learner is promoted`() {
    func promote(_ check: StrictReconfiguration, _ id: UInt64) -> RPCStatus? {
      refusal { () throws(RPCStatus) in try check.checkPromote(MemberID(id)) }
    }
    var some = members(started: 2, learners: 1)
    #expect(promote(strict(some), 3) == .learnerNotReady)
    some[2].name = "learner"
    #expect(promote(strict(some), 3) == nil)
    var few = members(started: 1, fresh: 2, learners: 1)
    few[3].name = "learner"
    #expect(promote(strict(few), 4) == .notEnoughStartedMembers)
  }
}
