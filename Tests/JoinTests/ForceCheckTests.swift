import EtcdBase
import Testing

@testable import EtcdJoin

@Suite struct ForceCheckTests {
  private func step(
    answer: [String], after seconds: Int64, seeing others: [Presence] = [],
    replies: [String: Survey.Reply] = [:]
  ) -> ForceCheck.Step {
    let (own, began) = (Presence.member(1, at: "a", answer: answer), Instant(nanoseconds: 0))
    var record = JoinRecord()
    (record.id, record.cluster) = (own.id, own.cluster)
    var check = ForceCheck(own, record, now: began)
    let now = began + .seconds(seconds)
    return check.step(Survey(of: own, seeing: others, replies: replies, now: now), now: now)
  }

  @Test func `an answer that lacks the member itself gets the time to expire`() {
    #expect(step(answer: ["a"], after: 3) == .force)
    #expect(step(answer: ["x"], after: 30) != .force)
    #expect(step(answer: ["x"], after: 35) == .force)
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
