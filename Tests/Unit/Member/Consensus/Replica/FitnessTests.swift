import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct FitnessTests {
  private let lone = LoneReplica()
  private var replica: Replica { lone.replica }

  private func time(_ tick: Int) -> Instant { Instant(nanoseconds: Int64(tick) * 100_000_000) }
  private func tick(_ ticks: ClosedRange<Int>) { for number in ticks { replica.tick(now: time(number)) } }

  /// Proposes a put whose write the disk does not report.
  private func beginWrite(bytes: Int = 1) throws {
    let put = PutRequest(key: [1], value: Bytes(repeating: 0, count: bytes))
    try replica.proposeOwn(.put(put), id: replica.requestIDs.next(), by: nil, now: time(0))
    _ = replica.advance(now: time(0))
  }

  @Test func `a write without progress for an election timeout makes the member unfit until it completes`()
    throws
  {
    try beginWrite()
    tick(1...10)
    #expect(replica.impairment == nil)
    tick(11...40)
    // Nobody else could serve its clients, so they keep waiting.
    #expect(replica.impairment == .walHangs && !replica.isFitToServe && !replica.isStalled)
    lone.write()
    tick(41...41)
    #expect(replica.impairment == nil)
  }

  @Test func `a member fails its requests once a leader was elected without its disk`() throws {
    _ = try lone.addLearner(2)
    lone.run()
    tick(1...1)
    lone.write()
    try beginWrite()
    let heartbeat = RaftMessage(type: .heartbeat, to: 1, from: 2, term: replica.node.term + 1)
    for number in 2...30 {
      try replica.receive(heartbeat, now: time(number))
      tick(number...number)
    }
    #expect(replica.stall == .diskHangs)
  }

  @Test func `a follower that hears its leader but gets no response to its probes cannot serve`() throws {
    _ = try lone.addLearner(2)
    lone.run()
    let heartbeat = RaftMessage(type: .heartbeat, to: 1, from: 2, term: replica.node.term + 1)
    for number in 1...40 {
      try replica.receive(heartbeat, now: time(number))
      lone.write()
      tick(number...number)
      if number == 25 { #expect(replica.canServe) }
    }
    #expect(replica.node.lead == 2 && !replica.canServe && !replica.isFitToServe)
  }

  @Test func `commits are stalled while an entry waits too long, but never in an idle cluster`() throws {
    tick(1...100)
    #expect(!replica.areCommitsStalled)
    try beginWrite()
    tick(101...160)
    #expect(replica.areCommitsStalled)
    lone.write()
    lone.run()
    tick(161...161)
    #expect(!replica.areCommitsStalled)
  }

  @Test func `each completed fsync counts as progress, and a pending write replaces the test write`() throws {
    tick(1...1)
    lone.write()
    tick(2...20)
    try beginWrite()
    var results: [Impairment?] = []
    replica.checkFitness { results.append($0) }
    #expect(replica.output.diskTasks.count == 1)
    for start in stride(from: 21, to: 60, by: 8) {
      tick(start...start + 7)
      #expect(replica.impairment == nil)
      replica.diskProgressed()
    }
    #expect(results == [nil])
  }

  @Test func `a test write on the volume of the store has the time of a commit`() {
    tick(1...1)
    lone.write()
    tick(2...20)
    var results: [Impairment?] = []
    replica.checkFitness(until: time(35)) { results.append($0) }
    replica.probeReachedStore()
    tick(21...70)
    #expect(results == [nil] && replica.isDiskUnverified)
    tick(71...71)
    #expect(replica.impairment == .storeHangs && !replica.isDiskUnverified)
  }

  @Test func `a member that was impaired for as long as the leader is not better off`() {
    var spells = ImpairedSpells()
    func pass(_ ticks: Int, impaired: UInt64) {
      for _ in 0..<ticks {
        for member: UInt64 in 1...3 { spells.note(member, isImpaired: member == impaired, memory: 50) }
      }
    }
    pass(5, impaired: 2)
    pass(6, impaired: 1)
    #expect(!spells.isBetterOff(2, than: 1) && spells.isBetterOff(3, than: 1))
    pass(7, impaired: 1)
    #expect(spells.isBetterOff(2, than: 1))
  }

  @Test func `a large write gets more time`() throws {
    for _ in 0..<16 { try beginWrite(bytes: Limits.Fitness.slowBytesPerSecond / 16) }
    tick(1...19)
    #expect(replica.impairment == nil)
    tick(20...22)
    #expect(replica.impairment == .walHangs)
  }

  @Test func `an idle member proves its disk by a test write`() {
    tick(1...1)
    lone.write()
    var results: [Impairment?] = []
    replica.checkFitness { results.append($0) }
    #expect(results == [nil])
    tick(2...15)
    replica.checkFitness { results.append($0) }
    #expect(results.count == 1 && replica.output.diskTasks.count == 1)
    tick(16...27)
    #expect(results == [nil, .walHangs])
    replica.probed(failure: "read-only file system")
    #expect(replica.impairment == .diskFails)
  }

  @Test func `the pause after failed transfers doubles`() {
    var succession = Succession()
    let waits = (1...4).map { count in
      succession.attempts[MemberID(2)] = Succession.Attempts(count: count, last: time(0))
      return (0...200).first { succession.mayTry(MemberID(2), base: .seconds(1), now: time($0)) }
    }
    #expect(waits == [10, 20, 40, 80] && succession.mayTry(MemberID(3), base: .seconds(1), now: time(0)))
  }
}
