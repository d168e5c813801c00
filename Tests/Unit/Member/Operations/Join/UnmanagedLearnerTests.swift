import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdJoin

/// A leader with one other voter, a size of three, and the learner m3, which runs without `--join`.
@Suite struct UnmanagedLearnerTests {
  private let learner: MemberID = MemberID(3)
  private let start: Instant = Instant(nanoseconds: 0)

  private func view(isMarked: Bool = true, reply: Survey.Reply, hasCandidate: Bool = false) -> MemberView {
    let named = ["a", "b", "d"]
    var (own, candidate) = (Presence.member(1, at: "a", answer: named), Presence.empty(at: "d", answer: named))
    (own.leads, candidate.cluster) = (true, own.cluster)
    (own.seats[2].isLearner, own.seats[2].hasServed, own.seats[2].isUnmanaged) = (true, true, isMarked)
    let others = [Presence.member(2, at: "b", answer: named)] + (hasCandidate ? [candidate] : [])
    return MemberView(own, Survey(of: own, seeing: others, replies: ["c": reply], now: start), now: start)
  }

  /// After a minute in this state.
  private func outcome(_ view: MemberView, isRunning: Bool, maxLearners: Int = 1) -> (
    change: Autopilot.Change?, plan: [Finding]
  ) {
    var pilot = Autopilot(replaceAfter: .seconds(30), maxLearners: maxLearners)
    let cluster = ClusterView(
      members: view.own.seats.map { ClusterView.Member($0.id, name: $0.name, .fit) }, leader: view.own.id)
    for second in Int64(0)...60 {
      pilot.observe(view, cluster, now: start + .seconds(second)) {
        Autopilot.Vitals(isCaughtUp: isRunning || $0 != learner, isHeard: isRunning || $0 != learner)
      }
    }
    return (pilot.decide(view, cluster)?.change, pilot.plan(view))
  }

  @Test func `it is recognized by its link, and remembered until it runs with --join`() {
    let unmarked = view(isMarked: false, reply: .foreign("no --join"))
    #expect(unmarked.unmanagedLearners { _ in false } == [])
    #expect(unmarked.unmanagedLearners { _ in true } == [learner])
    #expect(view(reply: .silent("timeout")).unmanagedLearners { _ in false } == [learner])
    #expect(view(reply: .present(.member(3, at: "c"))).unmanagedLearners { _ in true } == [])
  }

  @Test func `it is neither promoted nor removed`() {
    #expect(outcome(view(reply: .foreign("no --join")), isRunning: true).change == nil)
    #expect(outcome(view(reply: .silent("timeout")), isRunning: false).change == nil)
    #expect(
      outcome(view(isMarked: false, reply: .silent("timeout")), isRunning: false).change == .remove(learner))
  }

  @Test func `it neither pauses the autopilot nor fills a vacancy`() {
    let view = view(reply: .foreign("no --join"), hasCandidate: true)
    #expect(outcome(view, isRunning: true, maxLearners: 2).change == .addLearner(Seat(view.candidates[0])))
  }

  @Test func `it keeps the last place for a learner, and the plan names the flag`() {
    let (change, plan) = outcome(view(reply: .silent("timeout"), hasCandidate: true), isRunning: false)
    #expect(change == nil)
    #expect(plan.contains { $0.line.contains("--max-learners") })
  }
}
