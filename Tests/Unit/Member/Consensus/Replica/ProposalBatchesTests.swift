import EtcdBase
import EtcdRaft
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct ProposalBatchesTests {
  private func proposal(_ numbers: UInt8..., to: UInt64 = 2, from: UInt64 = 1) -> RaftMessage {
    RaftMessage(type: .prop, to: to, from: from, entries: numbers.map { Entry(data: [$0]) })
  }

  @Test func `a follower forwards the proposals of one turn in one message`() throws {
    let lone = LoneReplica()
    _ = try lone.addLearner(2)
    lone.run()
    let (replica, now) = (lone.replica, Instant(nanoseconds: 1))
    try replica.node.step(RaftMessage(type: .heartbeat, to: 1, from: 2, term: replica.node.term + 1))
    lone.run()
    for number: UInt8 in 1...3 { try replica.propose([number], id: UInt64(number), by: nil, now: now) }
    #expect(replica.advance(now: now))
    #expect(replica.output.messages.filter { $0.type == .prop } == [proposal(1, 2, 3)])
  }

  @Test func `other messages do not end a batch`() {
    let response = RaftMessage(type: .appResp, to: 2, from: 1, term: 1)
    #expect(ProposalBatches.combine([proposal(1), response, proposal(2)]) == [proposal(1, 2), response])
  }

  @Test func `a membership change keeps its own message and its position`() {
    let change = RaftMessage(type: .prop, to: 2, from: 1, entries: [Entry(type: .confChange, data: [9])])
    let messages = [proposal(1), change, proposal(2), proposal(3)]
    #expect(ProposalBatches.combine(messages) == [proposal(1), change, proposal(2, 3)])
  }

  @Test func `proposals of different senders or for different leaders are not combined`() {
    let messages = [proposal(1), proposal(2, from: 3), proposal(3, to: 4, from: 3)]
    #expect(ProposalBatches.combine(messages) == messages)
  }

  @Test func `a batch is limited in bytes, but a larger proposal is still sent`() {
    let limit = WireSize.messages(proposal(1, 2).entries, tagSize: 1)
    let messages = [proposal(1), proposal(2), proposal(3), proposal(4, 5, 6)]
    #expect(
      ProposalBatches.combine(messages, limitBytes: limit) == [proposal(1, 2), proposal(3), proposal(4, 5, 6)])
  }
}
