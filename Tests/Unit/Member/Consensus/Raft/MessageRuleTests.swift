import EtcdBase
import EtcdWire
import Testing

@testable import EtcdRaft

/// Messages from other members. Any client of the peer port can send anything.
@Suite struct MessageRuleTests {
  private func append(_ term: UInt64, index: UInt64 = 0, _ entries: Entry...) -> RaftMessage {
    RaftMessage(
      type: .app, to: 1, from: 2, term: term, logTerm: index > 0 ? 1 : 0, index: index, entries: entries)
  }

  private func refusal(_ node: inout Node, _ message: RaftMessage) -> RaftError? {
    do throws(RaftError) {
      try node.step(message)
      return nil
    } catch { return error }
  }

  @Test(arguments: RaftMessage.answeredKinds)
  func `a term that no cluster comes to is refused, and a later one is not`(kind: MessageType) {
    for term in [1 << 33, 1 << 62, .max - 1, .max] as [UInt64] {
      var node = makeNode(terms: [1])
      #expect(refusal(&node, RaftMessage(type: kind, to: 1, from: 2, term: term)) == .malformed)
      #expect(node.term == 1)
    }
    var node = makeNode(terms: [1])
    #expect(refusal(&node, RaftMessage(type: kind, to: 1, from: 2, term: 1 << 20)) == nil)
  }

  @Test func `what has no term of its own does not come with one, and all else has one`() {
    var node = makeNode()
    let entry = Entry(data: [1])
    let all = [
      RaftMessage(type: .heartbeat, to: 1, from: 2), RaftMessage(type: .vote, to: 1, from: 2),
      RaftMessage(type: .prop, to: 1, from: 2, term: 1, entries: [entry]),
      RaftMessage(type: .readIndex, to: 1, from: 2, term: 1, entries: [entry]),
      RaftMessage(type: .readIndex, to: 1, from: 2),
    ]
    for message in all { #expect(refusal(&node, message) == .malformed, "\(message.type.name)") }
  }

  @Test func `entries that the log could not be read with are refused, proposed and appended`() {
    var node = makeNode()
    let long = Bytes(repeating: 0, count: Limits.Raft.entryBytes + 1)
    let bad = [
      Entry(type: .unrecognized(9), term: 1, index: 1), Entry(term: 1, index: 1, data: long),
      Entry(term: 0, index: 1), Entry(term: 2, index: 1),
    ]
    for entry in bad { #expect(refusal(&node, append(1, entry)) == .malformed) }
    #expect(refusal(&node, append(3, Entry(term: 2, index: 1), Entry(term: 1, index: 2))) == .malformed)
    node.win(2)
    for entry in bad.prefix(2) {
      #expect(refusal(&node, RaftMessage(type: .prop, to: 1, from: 2, entries: [entry])) == .malformed)
    }
    #expect(throws: RaftError.entryTooLarge) { try node.propose(long) }
  }

  @Test func `a commit index beyond the log's end is reported, and what the log holds stays in use`() {
    var node = makeNode(terms: [1, 1])
    #expect(refusal(&node, RaftMessage(type: .heartbeat, to: 1, from: 2, term: 1, commit: 3)) == .logCutShort)
    #expect(
      refusal(&node, RaftMessage(type: .heartbeat, to: 1, from: 2, term: 1, commit: .max)) == .logCutShort)
    #expect(node.committedIndex == 0)
    #expect(refusal(&node, RaftMessage(type: .heartbeat, to: 1, from: 2, term: 1, commit: 2)) == nil)
    #expect(node.committedIndex == 2)
  }

  @Test func `a leader knows everybody of its term, and who decides alone knows everybody`() {
    var leader = makeNode()
    leader.win(2)
    #expect(refusal(&leader, RaftMessage(type: .heartbeat, to: 1, from: 9, term: leader.term)) == .unknownPeer)
    #expect(
      refusal(&leader, RaftMessage(type: .prop, to: 1, from: 9, entries: [Entry(data: [1])])) == .unknownPeer)
    #expect(refusal(&leader, RaftMessage(type: .heartbeat, to: 1, from: 9, term: leader.term + 1)) == nil)
    var alone = makeNode(voters: [1], terms: [1], commit: 1) { $0.applied = 1 }
    #expect(refusal(&alone, RaftMessage(type: .vote, to: 1, from: 2, term: 7)) == .unknownPeer)
    #expect(alone.term == 1)
  }

  @Test func `a snapshot that no cluster comes to is refused`() {
    func message(_ index: UInt64, _ term: UInt64, _ state: ConfState) -> RaftMessage {
      let metadata = SnapshotMetadata(confState: state, index: index, term: term)
      return RaftMessage(type: .snap, to: 1, from: 2, term: 3, snapshot: RaftSnapshot(metadata: metadata))
    }
    let members = ConfState(voters: [1, 2, 3])
    let bad = [
      message(.max, 1, members), message(0, 1, members), message(9, 0, members), message(9, 4, members),
      message(9, 1, ConfState()), message(9, 1, ConfState(voters: [1, 1])),
      message(9, 1, ConfState(voters: [0])),
      message(9, 1, ConfState(voters: [1], learners: [1])),
      message(9, 1, ConfState(voters: (1...UInt64(Limits.Raft.members) + 1).map { $0 })),
    ]
    var node = makeNode()
    for (place, message) in bad.enumerated() {
      #expect(refusal(&node, message) == .malformed, "number \(place)")
    }
    #expect(refusal(&node, message(9, 1, members)) == nil)
    #expect(node.committedIndex == 9)
  }
}

extension RaftMessage {
  /// Types that members send each other with a term.
  static let answeredKinds: [MessageType] = [
    .app, .appResp, .vote, .voteResp, .heartbeat, .heartbeatResp, .transferLeader, .timeoutNow, .readIndexResp,
    .preVote,
    .preVoteResp,
  ]
}
