import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct LeaderChangeTests {
  @Test(arguments: [false, true])
  func `a write fails early after an election, but not after a leadership transfer`(isTransfer: Bool) throws {
    let lone = LoneReplica()
    _ = try lone.addLearner(2)
    lone.run()
    let (replica, now) = (lone.replica, Instant(nanoseconds: 1))
    var vote = RaftMessage(type: .vote, to: 1, from: 2, term: replica.node.term + 1)
    vote.context = isTransfer ? "CampaignTransfer".bytes : nil
    try replica.node.step(vote)
    replica.proposals.add(1, RecordingCaller(), deadline: now + .seconds(7))
    replica.proposals.orphan(until: now + .seconds(1)) { _ in false }
    replica.newLeaderHasCommitted(now: now)
    replica.failLateProposals(now: now + .milliseconds(500))
    #expect(replica.proposals.contains(1) == isTransfer)
    replica.failLateProposals(now: now + .seconds(1))
    #expect(replica.output.failures.count == 1)
  }

  /// Member 1 of three, which follows member 2.
  private func follower() throws -> LoneReplica {
    let lone = LoneReplica()
    for id in [2, 3] as [UInt64] {
      _ = try lone.addLearner(id)
      lone.run()
    }
    for id in [2, 3] as [UInt64] {
      _ = lone.replica.node.applyConfigChange(.single(ConfChange(type: .addNode, nodeID: id)))
    }
    try lone.replica.node.step(RaftMessage(type: .heartbeat, to: 1, from: 2, term: 5))
    lone.run()
    return lone
  }

  @Test(arguments: [ProtocolLevel.none, .current])
  func `the followers of a Go leader wait although it refuses connections`(level: ProtocolLevel) throws {
    let replica = try follower().replica
    _ = replica.note(MemberRelease(try #require(SemanticVersion("3.5.0")), level: level), of: MemberID(2))
    replica.reportGone(MemberID(2))
    try replica.node.step(RaftMessage(type: .vote, to: 1, from: 3, term: 6))
    #expect(replica.node.term == (level == .current ? 6 : 5))
  }

  @Test func `only the writes that were sent to a silent leader fail with its successor's first entry`() throws
  {
    let lone = try follower()
    let replica = lone.replica
    let now = Instant(nanoseconds: 1)
    try replica.propose([1], id: 1, by: RecordingCaller(), now: now)
    replica.fastForward(ticks: 10)
    try replica.node.step(RaftMessage(type: .heartbeat, to: 1, from: 3, term: 7))
    try replica.propose([2], id: 2, by: RecordingCaller(), now: now)
    lone.run()
    replica.newLeaderHasCommitted(now: now)
    #expect(!replica.proposals.contains(1))
    #expect(replica.proposals.contains(2))
  }
}
