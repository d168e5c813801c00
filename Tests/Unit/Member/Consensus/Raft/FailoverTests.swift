import EtcdBase
import EtcdWire
import Testing

@testable import EtcdRaft

/// The followers 1, 2, … of member 9, which have just heard from it.
private struct Survivors {
  var nodes: [Node]

  /// - Parameter logs: the number of entries of each follower.
  init(logs: [Int] = [1, 1], seed: UInt64 = 1, witness: UInt64 = 0) throws {
    let ids: [UInt64] = Array(1...UInt64(logs.count))
    nodes = zip(ids, logs).map { id, count in
      makeNode(id, voters: ids + [9], terms: Array(repeating: 1, count: count)) {
        $0.random = SeededRandom(seed: seed * 10 + id)
        $0.preVotes = true
        $0.checksQuorum = true
        $0.candidacy = id == witness ? .never : .usual
      }
    }
    for id in ids {
      self[id].witness = witness
      try heartbeat(to: id)
    }
  }

  subscript(id: UInt64) -> Node {
    get { nodes[Int(id) - 1] }
    set { nodes[Int(id) - 1] = newValue }
  }

  func follow(_ leader: UInt64, term: UInt64) -> Bool {
    nodes.allSatisfy { $0.lead == leader && $0.term == term }
  }

  mutating func heartbeat(to id: UInt64) throws {
    try self[id].step(RaftMessage(type: .heartbeat, to: id, from: 9, term: 1))
  }

  /// Delivers messages until none is left. Returns those that `holds` has selected instead.
  @discardableResult
  mutating func deliver(holds: (RaftMessage) -> Bool = { _ in false }) throws -> [RaftMessage] {
    var held: [RaftMessage] = []
    while true {
      let messages: [RaftMessage] = nodes.indices.flatMap { nodes[$0].takeMessages() }.filter { $0.to != 9 }
      if messages.isEmpty { return held }
      for message in messages {
        if holds(message) { held.append(message) } else { try self[message.to].step(message) }
      }
    }
  }

  mutating func tick(_ count: Int) throws {
    for _ in 0..<count {
      for place in nodes.indices { nodes[place].tick() }
      try deliver()
    }
  }

  mutating func leaderIsGone() { for place in nodes.indices { nodes[place].leaderIsGone() } }
}

@Suite struct FailoverTests {
  @Test(arguments: [([1, 1], 1), ([1, 2], 2), ([1, 1, 1, 1], 1), ([1, 2, 2, 2], 2)] as [([Int], UInt64)])
  func `a leader that is gone is replaced without a tick`(logs: [Int], winner: UInt64) throws {
    var cluster = try Survivors(logs: logs)
    cluster.leaderIsGone()
    try cluster.deliver()
    #expect(cluster.follow(winner, term: 2))
  }

  @Test(arguments: [0, 2] as [UInt64])
  func `a request that arrives before the voter has noticed is answered afterwards`(witness: UInt64) throws {
    var cluster = try Survivors(witness: witness)
    cluster[1].leaderIsGone()
    try cluster.deliver()
    try cluster.heartbeat(to: 2)
    #expect(cluster.follow(9, term: 1))
    cluster[2].leaderIsGone()
    try cluster.deliver()
    #expect(cluster[1].isLeader)
  }

  @Test(arguments: [[1, 1], [1, 2], [1, 1, 1, 1], [1, 2, 2, 2]])
  func `a silent leader is replaced right after one election timeout, and never before`(logs: [Int]) throws {
    for seed in 1...30 as ClosedRange<UInt64> {
      var cluster = try Survivors(logs: logs, seed: seed)
      try cluster.tick(10)
      #expect(cluster.follow(9, term: 1))
      try cluster.tick(1)
      #expect(cluster.follow(logs[0] < logs[1] ? 2 : 1, term: 2))
    }
  }

  @Test func `false reports at one member after the other change neither leader nor term`() throws {
    var cluster = try Survivors()
    for id in [1, 2, 1, 1, 2, 2] as [UInt64] {
      cluster[id].leaderIsGone()
      try cluster.tick(1)
      #expect(cluster.follow(9, term: 1))
      try cluster.heartbeat(to: 1)
      try cluster.heartbeat(to: 2)
    }
  }

  @Test func `a voter that waits for its election timeout, as Go etcd does, is asked again`() throws {
    var cluster = try Survivors()
    cluster[2].leaderIsGone()
    try cluster.tick(10)
    #expect(cluster.follow(2, term: 2))
  }

  @Test func `nobody competes with a candidate whose disk is slow`() throws {
    var cluster = try Survivors(logs: [1, 1, 1, 1])
    cluster.leaderIsGone()
    let requests = try cluster.deliver { $0.type == .vote }
    try cluster.tick(9)
    for request in requests { try cluster[request.to].step(request) }
    try cluster.deliver()
    #expect(cluster.follow(1, term: 2))
  }

  @Test func `a split vote is retried within two ticks`() throws {
    var cluster = try Survivors(logs: [1, 1, 1, 2])
    cluster.leaderIsGone()
    let requests = try cluster.deliver { $0.type == .vote || $0.reject }
    #expect(cluster[1].role == .candidate && cluster[4].role == .candidate)
    for request in requests.filter({ $0.from == 4 && $0.to == 3 }) + requests {
      try cluster[request.to].step(request)
    }
    try cluster.deliver()
    #expect(cluster.follow(0, term: 2))
    try cluster.tick(2)
    #expect(cluster.follow(1, term: 3))
  }

  @Test func `an unfit member votes at once but does not campaign`() throws {
    var cluster = try Survivors()
    cluster[1].campaignsLast = true
    cluster.leaderIsGone()
    try cluster.deliver()
    #expect(cluster.follow(2, term: 2))
  }

  @Test func `a learner and a leader do not campaign because of a report`() throws {
    var learner = makeNode(4, learners: [4])
    try learner.step(RaftMessage(type: .heartbeat, to: 4, from: 2, term: 1))
    learner.leaderIsGone()
    #expect(learner.takeMessages().map(\.type) == [.heartbeatResp])
    var leader = makeNode()
    leader.win(2)
    leader.leaderIsGone()
    #expect(leader.role == .leader)
  }
}
