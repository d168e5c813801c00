import EtcdBase
import Testing

@testable import EtcdJoin

@Suite struct SurveyTests {
  @Test(arguments: [(2, false), (3, true)])
  func `a reply after a timeout speeds up the polling only if the process is new`(process: UInt64, isFast: Bool)
  {
    var now = Instant(nanoseconds: 0)
    var survey = Survey(Presence(name: "a", peerURLs: ["a"], process: 1), now: now)
    survey.resolved(["b"], failure: nil, now: now)
    let replies: [Survey.Reply] = [
      .present(Presence(name: "b", peerURLs: ["b"], process: 2)), .silent("timeout"),
      .present(Presence(name: "b", peerURLs: ["b"], process: process)),
    ]
    for reply in replies {
      now = now + Limits.Join.busyTime
      #expect(survey.takeDue(now: now) == ["b"])
      survey.received(reply, from: "b", now: now)
    }
    #expect(survey.takeDue(now: now + Limits.Join.busyInterval) == (isFast ? ["b"] : []))
  }

  @Test(arguments: [true, false])
  func `a former peer introduces a successor that no list of URLs leads to`(isRecorded: Bool) {
    var own = Presence.member(3, at: "c", answer: ["b"])
    var known = KnownMembership()
    known.seats = own.seats
    own.known = known
    var successors = [Presence.member(2, at: "b", answer: ["a"]), Presence.member(4, at: "d", answer: ["c"])]
    for place in successors.indices {
      successors[place].cluster = ClusterKey(id: 8, history: "new")
      successors[place].superseded = ["old"]
      successors[place].ticket = 9
      successors[place].seats.append(Seat(id: MemberID(4), name: "m4", peerURLs: [isRecorded ? "d" : "e"]))
    }
    successors[1].leads = true
    let now = Instant(nanoseconds: 0)
    let survey = Survey(of: own, seeing: successors, isURLList: true, now: now)
    #expect(MemberView(own, survey, now: now).isSuperseded == isRecorded)
  }
}
