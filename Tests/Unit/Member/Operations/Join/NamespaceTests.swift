import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdJoin

/// Clusters that share a network, in sequences that the simulator rarely or never produces.
@Suite struct NamespaceTests {
  private let now: Instant = Instant(nanoseconds: 0)
  private let original: Presence = .member(1, at: "a", answer: ["a", "b", "c"])
  private let copy: Presence = .member(2, at: "y", answer: ["x", "y", "z"])

  private func peers(of own: Presence, seeing other: Presence) -> [String] {
    MemberView(own, Survey(of: own, seeing: [other], now: now), now: now).peers.map(\.name)
  }

  @Test func `a request does not invite another namespace to poll in return`() {
    let survey = Survey(of: original, seeing: [copy], replies: ["d": .busy], now: now)
    #expect(["b", "d", "y"].map(survey.returnAddresses) == [["a"], ["a"], []])
  }

  @Test func `a member that is down is bound to its recorded address, unless it takes no part`() {
    let survey = Survey(of: original, seeing: [copy], replies: ["c": .foreign("a witness")], now: now)
    let routes = MemberView(original, survey, now: now).routes
    #expect(routes.urls(of: MemberID(2), recorded: ["b"]) == ["b"])
    #expect(routes.urls(of: MemberID(3), recorded: ["c"]) == nil)
  }

  @Test func `a member may move while the secret is being changed`() {
    let survey = Survey(of: original, replies: ["c": .rejected("another secret")], now: now)
    #expect(MemberView(original, survey, now: now).routes.urls(of: MemberID(2), recorded: ["b"]) == nil)
  }

  @Test func `a member that has moved does not dial a recorded address before it replies`() {
    var check = StartCheck(copy, JoinRecord(), wasRemoved: false, now: now)
    #expect(check.step(Survey(of: copy, replies: ["a": .silent("timeout")], now: now), now: now) == .start)
    #expect(check.routes.urls(of: MemberID(1), recorded: ["a"]) != ["a"])
  }

  @Test func `a member that has stopped for a clone does not start again when nobody replies`() {
    var check = StartCheck(copy, JoinRecord(), wasRemoved: false, twin: "m2 (b)", now: now)
    #expect(check.step(Survey(of: copy, replies: ["a": .silent("timeout")], now: now), now: now) != .start)
    #expect(check.presence.stage == .sidelined)
  }

  @Test(arguments: [["a", "b", "c"], ["a", "c", "d"]])
  func `a member that has moved stays a peer while the others have a stale answer`(answer: [String]) {
    let moved = Presence.member(2, at: "d", answer: answer)
    #expect(peers(of: original, seeing: moved) == ["m2"])
    #expect(peers(of: moved, seeing: original) == ["m1"])
  }

  @Test func `members that have moved are peers after their lookups have failed, but not before`() {
    var own = Presence.member(1, at: "x")
    #expect(peers(of: own, seeing: .member(2, at: "b")) == ["m2"])
    own.answer = nil
    #expect(peers(of: own, seeing: .member(2, at: "b")) == [])
  }

  @Test func `a coordinator waits for a process that only another candidate lists`() {
    let own = Presence.empty(at: "a", answer: ["a", "b", "c"])
    let others: [Presence] = [
      .empty(at: "b", answer: ["a", "b", "c"]), .empty(at: "c", answer: ["a", "b", "c", "d"]),
      .empty(at: "d", answer: ["c", "d"]),
    ]
    var candidate = Candidate(own, stored: JoinRecord(), size: 3, needsConsent: false, seed: 1, now: now)
    _ = candidate.step(Survey(of: own, seeing: others, now: now), now: now)
    #expect(candidate.record.membership == nil)
  }

  @Test func `a namesake in another namespace does not end a pledge`() {
    let own = Presence.empty(at: "b", answer: ["a", "b"])
    var record = JoinRecord()
    record.id = own.id
    record.membership = InitialMembership(
      cluster: 7, seats: [Seat(id: MemberID(1), name: "a", peerURLs: ["a"]), Seat(own)], isNewCluster: true)
    var candidate = Candidate(own, stored: record, size: 2, needsConsent: false, seed: 1, now: now)
    for time in [now, now + .seconds(60)] {
      _ = candidate.step(Survey(of: own, seeing: [.empty(at: "a", answer: ["a", "z"])], now: time), now: time)
    }
    #expect(candidate.record.membership == record.membership)
  }

  @Test(arguments: [(["a"], ["m2", "m3"]), (["b"], ["m2"])])
  func `a candidate follows those that list it only if its own URLs lead to no data`(
    urls: [String], names: [String]
  ) {
    let others: [Presence] = [
      .member(2, at: "b", answer: ["a"]), .member(3, at: "z", answer: ["a", "y", "z"]),
    ]
    let own = Presence.empty(at: "a", answer: urls)
    let survey = Survey(of: own, seeing: others, isURLList: true, now: now)
    #expect(Candidate.membersUnderName(survey, now: now).map(\.name) == names)
  }

  @Test func `one reused address in a list of URLs does not make a rival`() {
    var other = Presence.member(1, at: "c", answer: ["c", "y", "z"])
    (other.leads, other.cluster) = (true, ClusterKey(id: 8, history: "other"))
    let survey = Survey(of: original, seeing: [other], isURLList: true, now: now)
    #expect(MemberView(original, survey, now: now).rivalry == nil)
  }
}
