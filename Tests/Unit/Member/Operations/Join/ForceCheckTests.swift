import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdJoin

@Suite struct ForceCheckTests {
  private func step(
    answer: [String], after seconds: Int64, seeing others: [Presence] = [],
    replies: [String: Survey.Reply] = [:], formerAddress: String = "a", recordedPeers: [String] = []
  ) -> ForceCheck.Step {
    let (own, began) = (Presence.member(1, at: "a", answer: answer), Instant(nanoseconds: 0))
    var record = JoinRecord()
    (record.id, record.cluster) = (own.id, own.cluster)
    (record.peerURLs, record.addresses) = ([formerAddress], [formerAddress] + recordedPeers)
    var check = ForceCheck(own, record, now: began)
    let now = began + .seconds(seconds)
    return check.step(Survey(of: own, seeing: others, replies: replies, now: now), now: now)
  }

  @Test func `an answer that lacks the member itself gets the time to expire`() {
    #expect(step(answer: ["a"], after: 3) == .force)
    #expect(step(answer: ["x"], after: 30) != .force)
    #expect(step(answer: ["x"], after: 35) == .force)
  }

  @Test func `a member that seems to run under another name gets the time for its answer to expire`() {
    let (own, began) = (Presence.member(1, at: "a", answer: ["a"]), Instant(nanoseconds: 0))
    var record = JoinRecord()
    (record.id, record.cluster) = (own.id, own.cluster)
    var check = ForceCheck(own, record, now: began)
    func step(after seconds: Int64, seeing others: [Presence] = []) -> ForceCheck.Step {
      let now = began + .seconds(seconds)
      return check.step(Survey(of: own, seeing: others, now: now), now: now)
    }
    let other = Presence.member(2, at: "b", answer: ["b"])
    #expect(step(after: 3, seeing: [other]) != .force)
    #expect(step(after: 30) != .force)
    #expect(step(after: 35, seeing: [other]) == .force)
  }

  @Test(arguments: [("host", "old", false), ("host", "a", true), ("a", "old", true)])
  func `after a move, a listed host name that leads to the member itself may be outdated`(
    listed: String, recorded: String, forcesEarly: Bool
  ) {
    let (own, began) = (Presence.member(1, at: "a", answer: [listed]), Instant(nanoseconds: 0))
    var record = JoinRecord()
    (record.id, record.cluster, record.peerURLs) = (own.id, own.cluster, [recorded])
    var check = ForceCheck(own, record, now: began)
    let forces = [began + .seconds(3), began + .seconds(35)].map { now in
      check.step(Survey(of: own, replies: [listed: .present(own)], isURLList: true, now: now), now: now)
        == .force
    }
    #expect(forces == [forcesEarly, true])
  }

  @Test func `after a move, an answer that may be older than the move gets the time to expire`() {
    #expect(step(answer: ["a", "b"], after: 3, formerAddress: "old", recordedPeers: ["b"]) == .force)
    #expect(step(answer: ["a", "old"], after: 30, formerAddress: "old") != .force)
    #expect(step(answer: ["a"], after: 30, formerAddress: "old", recordedPeers: ["a"]) != .force)
    #expect(step(answer: ["a"], after: 35, formerAddress: "old", recordedPeers: ["a"]) == .force)
  }

  @Test func `the member with the newest log waits until the other has yielded`() {
    var other = Presence.member(0, at: "b", answer: ["a", "b"])
    (other.stage, other.isForcing) = (.starting, true)
    #expect(step(answer: ["a", "b"], after: 3, seeing: [other]) != .force)
    other.isForcing = false
    #expect(step(answer: ["a", "b"], after: 3, seeing: [other]) == .force)
  }

  @Test func `while DNS is down, a member waits for one that is opening its data`() {
    #expect(step(answer: [], after: 60, replies: ["b": .busy]) != .force)
  }

  @Test func `while DNS is down, a member yields to one that has forced already`() {
    var first = Presence.member(2, at: "b")
    (first.leads, first.cluster) = (true, ClusterKey(id: 7, history: "new"))
    #expect(step(answer: [], after: 60, seeing: [first]) == .yield(to: "m2"))
  }
}
