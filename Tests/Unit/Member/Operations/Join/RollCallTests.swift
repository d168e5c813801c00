import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdJoin

@Suite struct RollCallTests {
  private func member(_ id: UInt64, index: UInt64 = 10, history: String = "h") -> Presence {
    var member = Presence(name: "m\(id)", peerURLs: ["u\(id)"], process: id)
    (member.stage, member.id, member.cluster) = (.member, MemberID(id), ClusterKey(id: 7, history: history))
    (member.lastTerm, member.lastIndex) = (2, index)
    member.seats = (1...4).map { Seat(id: MemberID($0), name: "m\($0)", peerURLs: ["u\($0)"]) }
    (member.seats[2].isWitness, member.seats[3].isLearner) = (true, true)
    return member
  }

  private func roll(_ own: Presence, _ others: Presence...) -> RollCall {
    var roll = RollCall()
    (roll.own, roll.others) = (own, others)
    return roll
  }

  @Test func `data is replaced only if the confirmation names every history`() {
    var (own, other) = (member(1), member(2, history: "i"))
    (own.answer, other.answer) = (NameAnswer(), NameAnswer())
    for confirmed in [[], ["h"], ["h", "j"]] {
      #expect(roll(own, other).refusalToInstall(replacing: confirmed) != nil)
    }
    #expect(roll(own, other).refusalToInstall(replacing: ["h", "i"]) == nil)
  }

  @Test func `a voter that would not give way prevents a restore`() {
    var own = member(1)
    own.answer = NameAnswer()
    #expect(roll(own, member(2)).refusalToInstall(replacing: ["h"]) != nil)
  }

  @Test func `a new timeline begins above the known revisions even if the clock is wrong`() {
    var own = member(1)
    own.revision = 5_000_000_000
    #expect(roll(own).firstRevision(above: 2, wallNanoseconds: 0) == 6_000_000_000)
    #expect(roll(own).firstRevision(above: 7_000_000_000, wallNanoseconds: 0) == 8_000_000_000)
  }

  @Test func `a majority between two leaders is a quorum`() {
    #expect(roll(member(1), member(2)).refusalToRecover != nil)
    #expect(roll(member(1), member(4)).refusalToRecover == nil)
  }

  @Test func `the leader of a voter counts, and that of a learner does not`() {
    var (voter, learner) = (member(1), member(4))
    (voter.hasLeader, learner.hasLeader) = (true, true)
    #expect(roll(learner).refusalToRecover == nil)
    #expect(roll(learner, voter).refusalToRecover != nil)
  }

  @Test func `a member that lags behind the witness can be recovered, and the witness cannot`() {
    #expect(roll(member(1), member(3)).refusalToRecover != nil)
    #expect(roll(member(1), member(3, index: 11)).refusalToRecover == nil)
    #expect(roll(member(3, index: 11), member(1)).refusalToRecover != nil)
  }

  @Test func `a learner that has not received the data is neither recovered nor proposed`() {
    var (learner, damaged, outage) = (member(4, index: 0), member(1), Outage())
    (learner.lastTerm, damaged.stage) = (0, .sidelined)
    #expect(roll(learner, damaged).refusalToRecover != nil)
    let start = Instant(nanoseconds: 0)
    let findings = [start, start + .seconds(60)].map { outage.step([learner, damaged], for: learner, now: $0) }
    #expect(findings[1]?.line.contains("cluster recover m1") == true)
  }

  @Test func `no survivor is proposed among different histories`() {
    #expect(roll(member(1), member(4, index: 11)).best?.name == "m4")
    #expect(roll(member(1), member(4, index: 11, history: "other")).best == nil)
  }

  @Test(arguments: [(Survey.Reply.busy, true), (.silent("refused"), false)])
  func `a member that is opening its data holds a recovery up`(reply: Survey.Reply, isRefused: Bool) {
    let now = Instant(nanoseconds: 0)
    var survey = Survey(member(1), now: now)
    survey.resolved(["u1", "u2"], failure: nil, now: now)
    for address in survey.takeDue(now: now) { survey.received(reply, from: address, now: now) }
    #expect((RollCall(member(1), survey, now: now).refusalToRecover != nil) == isRefused)
  }
}
