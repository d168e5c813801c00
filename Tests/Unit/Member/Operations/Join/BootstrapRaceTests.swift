import EtcdBase
import EtcdDiagnosis
import Testing

@testable import EtcdJoin

/// Sequences that the simulator's random faults rarely produce.
@Suite struct BootstrapRaceTests {
  private final class Group {
    var now = Instant(nanoseconds: 0)
    var candidates: [String: Candidate] = [:]
    private var starts: UInt64 = 0

    init(_ names: String...) { for name in names { start(name) } }

    func start(_ name: String, stored: JoinRecord = JoinRecord(), size: Int = 3) {
      starts += 1
      candidates[name] = Candidate(
        Presence(name: name, peerURLs: [name], process: starts), stored: stored, size: size,
        needsConsent: false, seed: starts, now: now)
    }

    /// One candidate gets a reply from each of `others`, and decides.
    @discardableResult
    func step(_ name: String, seeing others: String...) -> Candidate.Step {
      now = now + .seconds(1)
      var survey = Survey(candidates[name]!.presence(now: now), now: now)
      survey.resolved(others, failure: nil, now: now)
      for other in survey.takeDue(now: now) {
        var presence = candidates[other]!.presence(now: now)
        presence.answer = Presence.empty(at: other, answer: [name, other]).answer
        survey.received(Survey.Reply(presence: presence.json), from: other, now: now)
      }
      return candidates[name]!.step(survey, now: now)
    }

    func pledge(of name: String) -> [String]? { candidates[name]?.record.membership?.seats.map(\.name) }
  }

  private let group = Group("a", "b", "c", "d", "e", "f")

  init() {
    group.step("a", seeing: "b", "c")
    group.step("b", seeing: "a", "c")
  }

  @Test func `the coordinator starts only after the last pledge`() {
    #expect(group.step("a", seeing: "b", "c") != .start)
    group.step("c", seeing: "a", "b")
    #expect(group.step("a", seeing: "b", "c") == .start)
  }

  @Test func `a pledge outlasts a restart and any silence of the coordinator`() throws {
    group.start("b", stored: try #require(JoinRecord(json: group.candidates["b"]!.record.json)))
    for _ in 0..<1_000 { #expect(group.step("b", seeing: "c", "d") != .start) }
    #expect(group.pledge(of: "b") == ["a", "b", "c"])
  }

  @Test func `forcing ends a pledge only if the coordinator is gone, and not while it is starting`() {
    func force(seconds: Int, reply: Survey.Reply) -> [String]? {
      for _ in 0..<seconds {
        group.now = group.now + .seconds(1)
        group.candidates["b"]!.allow(.forced, now: group.now)
        let survey = Survey(of: .empty(at: "b", answer: ["a", "b"]), replies: ["a": reply], now: group.now)
        _ = group.candidates["b"]!.step(survey, now: group.now)
      }
      return group.pledge(of: "b")
    }
    #expect(force(seconds: 2, reply: .silent("refused")) == ["a", "b", "c"])
    #expect(force(seconds: 20, reply: .busy) == ["a", "b", "c"])
    #expect(force(seconds: 20, reply: .silent("refused")) == nil)
  }

  @Test func `a pledge ends when the coordinator has given up`() {
    group.step("a", seeing: "b")
    group.step("b", seeing: "a")
    #expect(group.pledge(of: "b") == nil)
  }

  @Test func `after the coordinator lost its volume, a pledge ends only if all founders are empty`() {
    group.start("a")
    for _ in 0..<20 { group.step("b", seeing: "a", "d") }
    #expect(group.pledge(of: "b") == ["a", "b", "c"])
    for _ in 0..<20 { group.step("b", seeing: "a", "c") }
    #expect(group.pledge(of: "b") == nil)
  }

  @Test func `a coordinator waits while a candidate outside its membership has a pledge`() {
    group.step("c", seeing: "a", "b")
    group.step("d", seeing: "e", "f")
    #expect(group.step("a", seeing: "b", "c", "d") != .start)
    group.step("d", seeing: "a", "b", "c", "e", "f")
    #expect(group.step("a", seeing: "b", "c", "d") == .start)
  }

  @Test func `different sizes are reported`() {
    group.start("c", size: 1)
    #expect(group.step("a", seeing: "b", "c") == .wait("c has --cluster-size 1, and this member has 3"))
  }
}
