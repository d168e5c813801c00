import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdJoin

@Suite struct TakeoverTests {
  private let start = Instant(nanoseconds: 0)
  private let all = ["a", "b", "c"]

  private func member(_ id: UInt64) -> Presence {
    var member = Presence.member(id, at: all[Int(id) - 1], answer: all)
    member.canPledge = true
    member.size = ClusterSize(3)
    member.known = KnownMembership(of: member)
    return member
  }

  private func empty(_ id: UInt64) -> Presence {
    var empty = Presence.empty(at: all[Int(id) - 1], answer: all)
    empty.name = "m\(id)"
    empty.canPledge = true
    return empty
  }

  private func stopped(_ process: Presence, for pledges: Takeover...) -> Presence {
    var process = process
    if process.stage != .empty { process.stage = .sidelined }
    process.pledges = pledges
    return process
  }

  private func roll(_ own: Presence, _ others: Presence...) -> RollCall {
    RollCall(own, Survey(of: own, seeing: others, now: start), now: start)
  }

  private func takeover(by id: UInt64, ticket: UInt64) -> Takeover {
    let others = (1...3).filter { $0 != id }.map(member)
    return Takeover(roll(member(id), others[0], others[1]), ticket: ticket, isRestore: true)
  }

  @Test func `a majority must be able to stop`() {
    #expect(roll(member(1), member(2)).unstoppable(isRestore: true) == [])
    #expect(roll(member(1)).unstoppable(isRestore: true) == ["m2", "m3"])
    var unmanaged = member(2)
    unmanaged.canPledge = false
    #expect(
      roll(member(1), unmanaged).refusalToTakeOver(isRestore: true)?.contains("cannot stop m2 and m3") == true)
  }

  @Test func `a machine without its volume counts as stopped, and a silent one does not`() {
    #expect(roll(member(1), empty(2)).unstoppable(isRestore: false) == [])
    #expect(roll(empty(1), empty(2)).unstoppable(isRestore: true) == [])
    #expect(roll(empty(1)).unstoppable(isRestore: true) == ["b", "c"])
  }

  @Test func `the coordinator of an earlier takeover is a quorum by itself`() {
    let earlier = takeover(by: 3, ticket: 5)
    #expect(roll(member(1), stopped(member(2), for: earlier)).unstoppable(isRestore: true) == ["m3"])
  }

  @Test func `half of an even size could form a quorum with a witness`() {
    var own = Presence.empty(at: "a", answer: ["a", "b"])
    own.size = ClusterSize(2)
    #expect(roll(own).unstoppable(isRestore: true) == ["b"])
  }

  @Test func `machines that the name does not list count as silent`() {
    func missing(size: Int, listing answer: [String], running: [String]) -> [String] {
      let processes = running.map { address in
        var process = Presence.empty(at: address, answer: answer)
        process.size = ClusterSize(size)
        process.canPledge = true
        return process
      }
      let survey = Survey(of: processes[0], seeing: Array(processes.dropFirst()), now: start)
      return RollCall(processes[0], survey, now: start).unstoppable(isRestore: true)
    }
    let unlisted = "the cluster's other machines"
    #expect(missing(size: 3, listing: ["a", "b"], running: ["a"]) == ["b", unlisted])
    #expect(missing(size: 5, listing: ["a", "b"], running: ["a", "b"]) == [unlisted])
    #expect(missing(size: 3, listing: ["a", "b"], running: ["a", "b"]) == [])
    #expect(missing(size: 3, listing: ["a"], running: ["a"]) == [])
  }

  @Test func `a resize outranks the flag of an empty machine`() {
    var survivor = member(1)
    survivor.size = ClusterSize(3, edition: 9)
    var replaced = empty(2)
    replaced.size = ClusterSize(5)
    #expect(roll(survivor, replaced).unstoppable(isRestore: true) == [])
  }

  @Test func `an empty coordinator needs pledges too`() {
    var own = empty(1)
    own.size = ClusterSize(3)
    let roll = roll(own, empty(2), empty(3))
    let takeover = Takeover(roll, ticket: 5, isRestore: true)
    func commits(_ others: Presence...) -> Bool {
      var check = TakeoverCheck(own, takeover, roll.fence, isForced: false, now: start)
      let later = start + Limits.Join.pledgeTime
      return check.step(Survey(of: check.presence, seeing: others, now: later), now: later) == .commit
    }
    #expect(!commits() && !commits(empty(2), empty(3)))
    #expect(commits(stopped(empty(2), for: takeover)))
  }

  @Test func `a rival that replies after the roll call does not count as stopped`() {
    var own = empty(1)
    own.size = ClusterSize(3)
    let roll = roll(own, empty(3))
    let later = start + Limits.Join.pledgeTime
    var announcing = empty(2)
    announcing.takeover = takeover(by: 2, ticket: 6)
    // A rival that has just switched does not know its history yet.
    var switched = empty(2)
    switched.stage = .member
    for var rival in [announcing, switched] {
      rival.canPledge = false
      var check = TakeoverCheck(
        own, Takeover(roll, ticket: 5, isRestore: true), roll.fence, isForced: false, now: start)
      let survey = Survey(of: check.presence, seeing: [rival, empty(3)], now: later)
      #expect(check.step(survey, now: later) != .commit)
    }
  }

  @Test func `a process that cannot tell whether it would pledge takes no part`() {
    let current = empty(2).json
    let old = JSONValue.object((current.members ?? []).filter { $0.name != "canPledge" })
    #expect(Survey.Reply(presence: current) == .present(empty(2)))
    let survey = Survey(of: empty(1), replies: ["b": Survey.Reply(presence: old)], now: start)
    var roll = RollCall(empty(1), survey, now: start)
    roll.allowForForeigners(in: survey, now: start)
    #expect(roll.unstoppable(isRestore: true) == ["b", "c"])
    #expect(roll.refusalToInstall(replacing: [])?.contains("a release before 0.6.0") == true)
  }

  @Test func `a coordinator that announces no takeover is too old`() {
    let current = roll(member(1)).json
    let old = JSONValue.object((current.members ?? []).filter { $0.name != "canTakeOver" })
    #expect(RollCall(json: current)?.isTooOld == false && RollCall(json: old)?.isTooOld == true)
    // The etcdctl of the last release requires it.
    #expect(current["canPlan"]?.bool == true)
  }

  @Test func `an order to recover needs a majority unless it says otherwise`() {
    #expect(RecoveryOrder.read(#"{"action":"recover"}"#.bytes)?.order.needsMajority == true)
  }

  @Test func `a silent address is unidentified only if no membership is known`() {
    #expect(roll(empty(1), empty(2)).fence.unidentified == ["c"])
    #expect(roll(member(1), empty(2)).fence.unidentified == [])
  }

  @Test func `a coordinator is recognized under another name`() {
    var renamed = member(1)
    renamed.name = "other"
    #expect(
      roll(stopped(member(2), for: takeover(by: 1, ticket: 5)), renamed).unstoppable(isRestore: true) == [])
  }

  @Test func `a restore that has stopped its cluster waits only for a later timeline`() {
    func waits(hasStopped: [String]) -> Bool {
      var check = RestoreCheck(empty(1))
      return check.step(
        Survey(of: check.presence, seeing: [member(2), member(3)], now: start), hasStopped: hasStopped,
        now: start) != nil
    }
    #expect(!waits(hasStopped: [member(2).historyLabel]) && waits(hasStopped: ["an earlier history"]))
  }

  @Test func `the coordinator switches only on pledges, and otherwise withdraws`() {
    let own = takeover(by: 1, ticket: 5)
    let fresh = TakeoverCheck(
      stopped(member(1)), own, roll(member(1), member(2), member(3)).fence, isForced: false, now: start)
    func step(_ check: inout TakeoverCheck, after span: TimeSpan, _ others: Presence...) -> TakeoverCheck.Step {
      check.step(Survey(of: check.presence, seeing: others, now: start + span), now: start + span)
    }
    var check = fresh
    #expect(step(&check, after: Limits.Join.pledgeTime, member(2), member(3)) != .commit)
    #expect(step(&check, after: Limits.Join.pledgeTime, stopped(member(2), for: own)) == .commit)

    check = fresh
    let rival = takeover(by: 3, ticket: 6)
    #expect(step(&check, after: Limits.Join.takeoverTime, stopped(member(2), for: rival, own)) != .commit)
    #expect(check.presence.takeover == nil)
    #expect(
      step(&check, after: .seconds(60), stopped(member(2), for: own), stopped(member(3), for: own)) == .resume)
  }

  @Test func `no restore begins until a coordinator that has withdrawn has restarted`() throws {
    let first = roll(empty(3), empty(2), empty(1))
    #expect(first.refusalToInstall(replacing: []) == nil)
    var check = TakeoverCheck(
      empty(3), Takeover(first, ticket: 5, isRestore: true), first.fence, isForced: false, now: start)
    let later = start + Limits.Join.takeoverTime
    _ = check.step(Survey(of: check.presence, seeing: [empty(2), empty(1)], now: later), now: later)
    let reported = try #require(Presence(json: check.presence.json))
    for next in [roll(check.presence, empty(2), empty(1)), roll(empty(2), reported, empty(1))] {
      #expect(next.refusalToInstall(replacing: []) == "m3 is restarting after a canceled command")
    }
  }

  @Test func `only the coordinator's reply ends a pledge`() {
    let pledge = takeover(by: 1, ticket: 5)
    let check = PledgeCheck(stopped(member(2), for: pledge), now: start)
    func step(_ others: Presence...) -> PledgeCheck.Step {
      let later = start + .seconds(3_600)
      return check.step(Survey(of: check.presence, seeing: others, now: later), now: later)
    }
    var announcing = stopped(member(1))
    announcing.takeover = pledge
    var switching = member(1)
    switching.ticket = 5
    var leader = member(3)
    leader.leads = true
    for result in [step(), step(leader), step(announcing), step(switching), step(empty(1))] {
      if case .wait = result {} else { Issue.record("the member does not wait: \(result)") }
    }
    #expect(step(member(1)) == .release(5))
    switching.cluster = ClusterKey(id: 8, history: "new")
    switching.leads = true
    #expect(step(switching) == .follow(switching, reason: StartCheck.restoreReason))
  }
}
