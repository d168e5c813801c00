import EtcdBase
import EtcdWire
import Testing

@testable import EtcdRaft

/// The messages that members leave out, and the cases in which they must not.
@Suite struct MessageCountTests {
  private func sent(by node: inout Node) -> [RaftMessage] {
    var messages: [RaftMessage] = []
    while let ready = node.ready() {
      messages += ready.messages
      if let batch = ready.batch { node.stable(through: batch) }
    }
    return messages
  }

  /// Member 1, which leads term 2. Its first entry has the index 2.
  private func leader(voters: [UInt64] = [1, 2, 3], hasCommitted: Bool = true) throws -> Node {
    var node = makeNode(voters: voters, learners: [9], terms: [1], writing: .behind)
    node.campaign()
    for id in voters.dropFirst() { try node.step(RaftMessage(type: .voteResp, to: 1, from: id, term: 2)) }
    _ = sent(by: &node)
    for id in voters.dropFirst() where hasCommitted {
      try node.step(RaftMessage(type: .appResp, to: 1, from: id, term: 2, index: 2))
    }
    _ = sent(by: &node)
    return node
  }

  private func read(from id: UInt64, term: UInt64) -> RaftMessage {
    RaftMessage(type: .readIndex, to: 1, from: id, logTerm: term, entries: [Entry(data: [7])])
  }

  @Test func `a new commit index gets no response, but its repetition does`() throws {
    var node = makeNode(terms: [1, 1], commit: 1, writing: .behind)
    let append = RaftMessage(type: .app, to: 1, from: 2, term: 1, logTerm: 1, index: 2, commit: 2)
    try node.step(append)
    let first = sent(by: &node)
    #expect(first.isEmpty && node.committedIndex == 2)
    try node.step(append)
    let second = sent(by: &node)
    #expect(second.map(\.type) == [.appResp] && second.first?.index == 2)
  }

  @Test func `a follower's read takes one round trip among three voters, and confirms no other read`() throws {
    var (leader, follower) = (try leader(), makeNode(2, terms: [1, 2], writing: .behind))
    try leader.step(read(from: 3, term: 0))
    _ = sent(by: &leader)
    try follower.step(RaftMessage(type: .heartbeat, to: 2, from: 1, term: 2))
    _ = sent(by: &follower)
    try follower.readIndex([7])
    for message in sent(by: &follower) { try leader.step(message) }
    let responses = sent(by: &leader)
    #expect(
      responses.map(\.type) == [.readIndexResp] && responses.first?.to == 2 && responses.first?.index == 2)
  }

  @Test(
    arguments: [
      ("a learner", 3, 9, 2), ("no term", 3, 2, 0), ("an earlier term", 3, 2, 1), ("a later term", 3, 2, 3),
      ("four voters", 4, 2, 2), ("five voters", 5, 2, 2),
    ] as [(String, UInt64, UInt64, UInt64)])
  func `any other read waits for heartbeats`(name: String, voters: UInt64, sender: UInt64, term: UInt64) throws
  {
    var node = try leader(voters: Array(1...voters))
    try node.step(read(from: sender, term: term))
    let messages = sent(by: &node)
    #expect(!messages.isEmpty && messages.allSatisfy { $0.type == .heartbeat })
  }

  @Test func `a follower's read waits for the leader's first commit`() throws {
    var node = try leader(hasCommitted: false)
    try node.step(read(from: 2, term: 2))
    let messages = sent(by: &node)
    #expect(messages.isEmpty)
  }

  @Test func `a forwarded read keeps the term of the member that made it`() throws {
    var node = makeNode(terms: [1, 2], writing: .behind)
    try node.step(RaftMessage(type: .heartbeat, to: 1, from: 2, term: 2))
    try node.step(read(from: 3, term: 1))
    let forwarded = sent(by: &node).first { $0.type == .readIndex }
    #expect(forwarded?.from == 3 && forwarded?.logTerm == 1)
  }
}
