import EtcdBase
import EtcdWire
import Testing

@testable import EtcdRaft

/// Member 1 leads, 2 has the data too, and 3 is the witness.
@Suite struct WitnessTests {
  private var leader = makeNode(writing: .behind) { $0.checksQuorum = true }

  init() throws {
    leader.witness = 3
    leader.win(2)
    try acknowledge(1, from: 2)
    try acknowledge(1, from: 3)
    _ = leader.takeMessages()
  }

  private mutating func acknowledge(_ index: UInt64, from id: UInt64) throws {
    try leader.step(RaftMessage(type: .appResp, to: 1, from: id, term: leader.term, index: index))
  }

  /// Lets ticks pass in which these members answer heartbeats. Returns the entries that the witness was sent.
  private mutating func pass(_ ticks: Int, answering ids: [UInt64]) throws -> [UInt64] {
    var sent = leader.takeMessages()
    for _ in 0..<ticks {
      leader.tick()
      for id in ids { try leader.step(RaftMessage(type: .heartbeatResp, to: 1, from: id, term: leader.term)) }
      sent += leader.takeMessages()
    }
    return sent.filter { $0.to == 3 }.flatMap(\.entries).map(\.index)
  }

  @Test mutating func `the witness gets an entry with the heartbeat after its commit`() throws {
    try leader.propose("a".bytes)
    #expect(try pass(3, answering: [2, 3]) == [])
    try acknowledge(2, from: 2)
    #expect(try pass(0, answering: []) == [] && leader.committedIndex == 2)
    #expect(try pass(1, answering: [2, 3]) == [2])
  }

  @Test(arguments: [[3], [2, 3]] as [[UInt64]])
  mutating func `the leader relies on it after an election timeout of silence, or of a stuck disk`(
    answering: [UInt64]
  ) throws {
    try leader.propose("a".bytes)
    #expect(try pass(10, answering: answering) == [] && !leader.reliesOnWitness)
    #expect(try pass(1, answering: answering) == [2] && leader.reliesOnWitness)
    try acknowledge(2, from: 3)
    #expect(leader.committedIndex == 2)
  }

  @Test mutating func `it stops when the other member has caught up, not when that one answers`() throws {
    try leader.propose("a".bytes)
    _ = try pass(11, answering: [3])
    _ = try pass(3, answering: [2, 3])
    #expect(leader.reliesOnWitness)
    try acknowledge(2, from: 2)
    try leader.propose("b".bytes)
    #expect(!leader.reliesOnWitness)
    #expect(try pass(3, answering: [2, 3]) == [])
  }

  @Test mutating func `the witness gets no entry before it is durable on the leader`() throws {
    _ = try pass(11, answering: [3])
    try leader.propose("a".bytes)
    let ready = try leader.nextReady()
    #expect(leader.reliesOnWitness && ready.messages.allSatisfy { $0.to != 3 || $0.entries.isEmpty })
    leader.stable(through: try #require(ready.batch))
    #expect(try pass(0, answering: []) == [2])
  }

  @Test mutating func `a leader neither hands over to the witness nor appends its own removal`() throws {
    leader.transferLeadership(to: 3)
    #expect(leader.transferee == 0)
    try leader.propose(.single(ConfChange(type: .removeNode, nodeID: 1)))
    #expect(try leader.nextReady().entries.map(\.type) == [.normal])
  }

  @Test func `a witness never campaigns, and votes only for a log as new as its own`() throws {
    var witness = makeNode(3, terms: [1, 1]) { $0.candidacy = .never }
    try witness.step(RaftMessage(type: .timeoutNow, to: 3, from: 1, term: 1))
    for _ in 0..<100 { witness.tick() }
    #expect(witness.role == .follower && witness.takeMessages().isEmpty)
    try witness.step(RaftMessage(type: .vote, to: 3, from: 2, term: 2, logTerm: 1, index: 1))
    try witness.step(RaftMessage(type: .vote, to: 3, from: 1, term: 2, logTerm: 1, index: 2))
    #expect(witness.takeMessages().map(\.reject) == [true, false])
  }

  private func ticksUntilCampaign(_ node: inout Node) throws -> Int {
    try node.step(RaftMessage(type: .heartbeat, to: 2, from: 1, term: 1))
    return (1...100).first { _ in
      node.tick()
      return node.role != .follower
    } ?? 0
  }

  @Test func `the only possible successor campaigns without a random delay`() throws {
    for seed in 1...20 as ClosedRange<UInt64> {
      var node = makeNode(2) { $0.random = SeededRandom(seed: seed) }
      node.witness = 3
      #expect(try ticksUntilCampaign(&node) == 11)
    }
  }

  @Test func `it repeats its pre-vote once, in case the witness still counted on the leader`() throws {
    var node = makeNode(2) { $0.preVotes = true }
    node.witness = 3
    _ = try ticksUntilCampaign(&node)
    _ = node.takeMessages()
    let sent = (0..<3).map { _ in
      node.tick()
      return node.takeMessages().count { $0.type == .preVote && $0.to == 3 }
    }
    #expect(sent == [1, 0, 0])
  }

  @Test mutating func `a leader does not rely on a witness that was removed`() throws {
    _ = try pass(11, answering: [3])
    leader.witness = 0
    #expect(!leader.reliesOnWitness)
  }

  @Test func `a member with priority 0 campaigns although another one raises the term again and again`() throws
  {
    var node: Node = makeNode(2, terms: [1, 1]) { $0.candidacy = .last }
    for term in 2...5 as ClosedRange<UInt64> {
      try node.step(RaftMessage(type: .vote, to: 2, from: 1, term: 10 * term, logTerm: 1, index: 1))
      for _ in 0..<19 { node.tick() }
    }
    #expect(node.role != .follower)
  }

  @Test func `a member with priority 0 campaigns after the others have had their turn`() throws {
    var node = makeNode(2) { $0.candidacy = .last }
    #expect((30..<40).contains(try ticksUntilCampaign(&node)))
  }
}

/// A witness beside a leader that sends it every entry at once.
@Suite struct DelayedAppendsTests {
  private var appends = DelayedAppends(electionTicks: 10)

  /// True if the append has to wait.
  private mutating func receive(_ index: UInt64, commit: UInt64, term: UInt64 = 1) -> Bool {
    appends.delay(
      RaftMessage(
        type: .app, term: term, index: index - 1, entries: [Entry(term: term, index: index)], commit: commit))
  }

  private mutating func pass(_ ticks: Int) -> [UInt64] {
    (0..<ticks).flatMap { _ in appends.tick().flatMap(\.entries).map(\.index) }
  }

  @Test mutating func `an append waits for its commit`() {
    let waits = [receive(1, commit: 0), receive(2, commit: 1)]
    #expect(waits == [true, true])
    #expect(pass(5) == [1])
  }

  @Test mutating func `after an election timeout appends pass, until the leader commits without them`() {
    _ = receive(1, commit: 0)
    let released = [pass(9), pass(1)]
    let waits = [receive(2, commit: 1), receive(4, commit: 3)]
    #expect(released == [[], [1]] && waits == [false, true])
    #expect(pass(9) == [])
  }

  @Test mutating func `a trial delays an append by two ticks`() {
    _ = receive(1, commit: 0)
    _ = pass(10 + Limits.Witness.electionsBetweenTrials * 10)
    let waits = receive(2, commit: 1)
    let released = [pass(1), pass(1)]
    #expect(waits && released == [[], [2]])
  }

  @Test mutating func `the last appends of a silent leader wait on`() {
    _ = receive(1, commit: 0)
    let released: [RaftMessage] = (0..<30).flatMap { _ in appends.tick(hearsLeader: false) }
    #expect(released.isEmpty)
  }

  @Test mutating func `a new term drops the appends of the old leader`() {
    _ = receive(1, commit: 0)
    _ = receive(5, commit: 5, term: 2)
    #expect(pass(20) == [5])
  }
}
