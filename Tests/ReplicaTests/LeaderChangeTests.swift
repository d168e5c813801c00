import EtcdBase
import EtcdRaft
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
}
