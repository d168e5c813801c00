import EtcdRaft
import Testing

@testable import EtcdReplica

@Suite struct WaitingChangeTests {
  @Test func `changes of members that come together are applied one after another`() throws {
    let lone = LoneReplica()
    #expect(lone.replica.isLeader)
    // A cluster has one learner at a time, so each change needs the one before it.
    let callers = [try lone.addLearner(2), try lone.remove(2)]
    try lone.receiveLearner(3)
    lone.run()
    #expect(lone.learners == [3])
    #expect(callers.allSatisfy { $0.results.count == 1 && $0.failures.isEmpty })
  }

  @Test func `a change of members waits for a leader`() throws {
    let lone = LoneReplica(isLeading: false)
    #expect(!lone.replica.isLeader)
    let caller = try lone.addLearner(2)
    lone.run()
    #expect(lone.learners == [2])
    #expect(caller.results.count == 1 && caller.failures.isEmpty)
  }
}
