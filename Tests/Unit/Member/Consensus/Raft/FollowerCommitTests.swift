import EtcdBase
import EtcdWire
import Testing

@testable import EtcdRaft

@Suite struct FollowerCommitTests {
  /// Every member has its first entry, which is applied.
  private func leader(voters: [UInt64] = [1, 2, 3], learners: [UInt64] = []) throws -> Node {
    var node = makeNode(voters: voters, learners: learners, writing: .behind)
    node.campaign()
    for id in voters[1...voters.count / 2] {
      try node.step(RaftMessage(type: .voteResp, to: 1, from: id, term: 1))
    }
    node.stable(through: try #require(try node.nextReady().batch))
    for id in voters.dropFirst() + learners {
      try node.step(RaftMessage(type: .appResp, to: 1, from: id, term: 1, index: 1))
    }
    while let ready = node.ready() { node.stable(through: ready.batch ?? 0) }
    node.applied(through: 1)
    node.reportableBytes = 3
    return node
  }

  /// The members that hear of the durable index when the next write has completed.
  private func reports(_ node: inout Node) throws -> [UInt64] {
    try node.propose("a".bytes)
    let ready = try node.nextReady()
    #expect(!ready.messages.contains { $0.type == .appResp })
    node.stable(through: ready.batch!)
    return node.ready()?.messages.filter { $0.type == .appResp && $0.index == node.lastIndex }.map(\.to) ?? []
  }

  private func append(_ index: UInt64, term: UInt64 = 1, from leader: UInt64 = 2) -> RaftMessage {
    RaftMessage(
      type: .app, to: 1, from: leader, term: term, logTerm: index > 1 ? 1 : 0, index: index - 1,
      entries: [Entry(term: term, index: index)])
  }

  private func report(_ index: UInt64, term: UInt64 = 1, from leader: UInt64 = 2) -> RaftMessage {
    RaftMessage(type: .appResp, to: 1, from: leader, term: term, index: index)
  }

  @Test func `a leader reports its durable index only to followers that form a quorum with it`() throws {
    var three = try leader(learners: [4])
    #expect(try reports(&three) == [2, 3])
    var five = try leader(voters: [1, 2, 3, 4, 5])
    #expect(try reports(&five).isEmpty)
  }

  @Test func `a leader reports nothing unasked, beside a witness, or during a change of members`() throws {
    var unasked = try leader()
    unasked.reportableBytes = 0
    #expect(try reports(&unasked).isEmpty)
    var witnessed = try leader()
    witnessed.witness = 3
    #expect(try reports(&witnessed).isEmpty)
    var changing = try leader()
    try changing.propose(.single(ConfChange(type: .addNode, nodeID: 4)))
    #expect(try reports(&changing).isEmpty)
  }

  @Test func `a long queue is not reported, and reads still cover what was`() throws {
    var node = try leader()
    #expect(try (0..<4).map { _ in try reports(&node) } == [[2, 3], [2, 3], [], []])
    #expect(node.committedIndex == 1 && node.commitBound == 3)
  }

  @Test(arguments: [0, 1] as [UInt64])
  func `a read index covers the reported entries, whichever release asks`(askersTerm: UInt64) throws {
    var node = try leader()
    _ = try reports(&node)
    try node.step(
      RaftMessage(type: .readIndex, to: 1, from: 3, logTerm: askersTerm, entries: [Entry(data: "r".bytes)]))
    var messages = try node.nextReady().messages
    if let heartbeat = messages.first(where: { $0.type == .heartbeat }) {
      try node.step(RaftMessage(type: .heartbeatResp, to: 1, from: 3, term: 1, context: heartbeat.context))
      messages = try node.nextReady().messages
    }
    #expect(node.committedIndex == 1 && messages.first { $0.type == .readIndexResp }?.index == 2)
  }

  @Test func `a follower commits what is durable at both, whichever comes first`() throws {
    var node = makeNode(writing: .behind)
    try node.step(append(1))
    let first = try node.nextReady()
    try node.step(report(1))
    #expect(node.committedIndex == 0)
    try node.step(append(2))
    let second = try node.nextReady()
    node.stable(through: first.batch!)
    #expect(node.committedIndex == 1)
    node.stable(through: second.batch!)
    #expect(node.committedIndex == 1)
    try node.step(report(2))
    #expect(node.committedIndex == 2)
  }

  @Test func `a report says nothing about the entries of another term`() throws {
    var node = makeNode(terms: [1, 1], term: 2, writing: .behind)
    try node.step(RaftMessage(type: .heartbeat, to: 1, from: 2, term: 2))
    try node.step(report(3, term: 2))
    #expect(node.committedIndex == 0)
    try node.step(append(3, term: 3, from: 3))
    node.stable(through: try #require(try node.nextReady().batch))
    #expect(node.committedIndex == 0)
  }

  @Test func `an acknowledgment does not wait for later writes`() throws {
    var node = makeNode(writing: .behind)
    try node.step(append(1))
    let first = try node.nextReady()
    try node.step(append(2))
    _ = node.ready()
    node.stable(through: first.batch!)
    #expect(try node.nextReady().messages.map(\.index) == [1])
  }
}
