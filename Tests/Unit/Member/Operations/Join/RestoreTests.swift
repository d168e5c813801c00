import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdJoin

/// A restored member and the former members must not both accept writes.
@Suite struct RestoreTests {
  private let now = Instant(nanoseconds: 0)
  private let own = Presence(name: "a", peerURLs: ["a"], process: 1)

  private func survey(_ reply: Survey.Reply?, lookupFailure: String? = nil, at time: Instant? = nil) -> Survey {
    let now = time ?? self.now
    var survey = Survey(own, now: now)
    survey.resolved(["b"], failure: lookupFailure, now: now)
    for address in survey.takeDue(now: now) { if let reply { survey.received(reply, from: address, now: now) } }
    return survey
  }

  private func leader(of history: String) -> Survey.Reply {
    var other = Presence.empty(at: "b", answer: ["a", "b"])
    (other.stage, other.id, other.cluster) = (.member, MemberID(2), ClusterKey(id: 7, history: history))
    (other.leads, other.hasLeader) = (true, true)
    return .present(other)
  }

  private func formerMember() -> StartCheck {
    var record = JoinRecord()
    (record.id, record.cluster) = (MemberID(1), ClusterKey(id: 7, history: "old"))
    return StartCheck(own, record, wasRemoved: false, now: now)
  }

  @Test func `a restored member starts only after it has asked every address`() {
    var check = RestoreCheck(own)
    #expect(check.step(survey(nil), now: now) != nil)
    #expect(check.step(survey(.silent("refused"), lookupFailure: "no such host"), now: now) != nil)
    #expect(check.step(survey(.foreign("another secret")), now: now) != nil)
    // One dropped connection does not show that nothing runs there.
    let later = now + Limits.Join.startCheckTime
    #expect(check.step(survey(.silent("EOF")), now: now) != nil)
    #expect(check.step(survey(.silent("EOF")), now: later) != nil)
    #expect(check.step(survey(.silent("refused"), at: later), now: later) == nil)
  }

  @Test func `a restored member keeps waiting while the former cluster restarts`() {
    var check = RestoreCheck(own)
    #expect(check.step(survey(leader(of: "old")), now: now) != nil)
    for time in [now, now + Limits.Join.startCheckTime] {
      #expect(check.step(survey(.silent("refused"), at: time), now: time) != nil)
    }
  }

  @Test func `a former member keeps waiting while the restored cluster restarts`() {
    var check = formerMember()
    #expect(check.step(survey(leader(of: "new")), now: now) != .start)
    #expect(check.step(survey(.silent("refused")), now: now) != .start)
    check = formerMember()
    #expect(check.step(survey(.silent("refused")), now: now) == .start)
  }

  @Test(arguments: [false, true])
  func `a fork is reported with its causes, whether or not the other side has a leader`(leads: Bool) {
    var member = own
    var other = Presence.empty(at: "b", answer: ["a", "b"])
    (member.stage, member.cluster) = (.member, ClusterKey(id: 7, history: "old"))
    (other.stage, other.leads, other.cluster) = (.member, leads, member.cluster)
    let forked = MemberView(member, survey(.present(other)), now: now) { _ in true }
    #expect(forked.rivalry?.text.contains("clone of a volume") == true)
    #expect(forked.peers.isEmpty)
    let intact = MemberView(member, survey(.present(other)), now: now)
    #expect(intact.rivalry == nil && intact.peers.count == 1)
  }

  @Test func `a removed member keeps its data in place if the leader's log has forked from it`() {
    var remover = Presence.empty(at: "b", answer: ["a", "b"])
    (remover.stage, remover.leads, remover.cluster) = (.member, true, ClusterKey(id: 7, history: "old"))
    remover.removed = MemberID(1)
    var check = formerMember()
    guard case .wait = check.step(survey(.present(remover)), now: now, isForked: { _ in true }) else {
      Issue.record("the member does not wait")
      return
    }
    #expect(check.step(survey(.silent("refused")), now: now) != .start)
    check = formerMember()
    #expect(
      check.step(survey(.present(remover)), now: now)
        == .setAside("the leader b confirmed that member 1 was removed"))
  }

  @Test func `a former member starts when its own history has a leader again`() {
    var check = formerMember()
    #expect(check.step(survey(leader(of: "new")), now: now) != .start)
    #expect(check.step(survey(leader(of: "old")), now: now) == .start)
  }
}
