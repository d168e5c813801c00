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
}
