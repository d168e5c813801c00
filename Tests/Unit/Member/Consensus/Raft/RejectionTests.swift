import EtcdBase
import EtcdWire
import Testing

@testable import EtcdRaft

/// How a leader finds the place where a follower's log agrees with its own.
@Suite struct RejectionTests {
  /// Round trips until the follower accepts an append. Afterwards it must get the leader's log.
  ///
  /// - Parameter alter: changes a rejection on its way, as another release would send or read it.
  private func roundTrips(
    leader own: [UInt64], follower other: [UInt64], alter: (inout RaftMessage) -> Void = { _ in }
  ) throws -> Int {
    let term = (own + other).max() ?? 0
    var leader = makeNode(1, terms: own, term: term)
    var follower = makeNode(2, terms: other, term: term)
    leader.campaign()
    _ = leader.takeMessages()
    try leader.step(RaftMessage(type: .voteResp, to: 1, from: 3, term: leader.term))
    var rejections = 0
    while case let sent = leader.takeMessages().filter({ $0.to == 2 }), !sent.isEmpty {
      for message in sent { try follower.step(message) }
      for var reply in follower.takeMessages() {
        if reply.reject {
          rejections += 1
          alter(&reply)
        }
        try leader.step(reply)
      }
    }
    #expect(follower.entryTerms() == leader.entryTerms())
    return rejections + 1
  }

  private static func log(_ runs: (term: UInt64, count: Int)...) -> [UInt64] {
    runs.flatMap { [UInt64](repeating: $0.term, count: $0.count) }
  }

  @Test(
    arguments: [
      // The follower has a long tail of an earlier term, or of a later one.
      (log((1, 5), (3, 100)), log((1, 5), (2, 100)), 2),
      (log((1, 5), (2, 100)), log((1, 5), (3, 100)), 2),
      // The terms alternate.
      (log((1, 5), (3, 50), (5, 50)), log((1, 5), (2, 25), (4, 75)), 3),
      // The follower is only behind, or has nothing in common.
      (log((1, 100)), log((1, 5)), 2),
      (log((2, 100)), log((1, 100)), 2),
      (log((1, 100)), [], 2),
    ] as [([UInt64], [UInt64], Int)])
  func `a probe skips whole terms, on the leader's side and on the follower's`(
    leader: [UInt64], follower: [UInt64], expected: Int
  ) throws {
    #expect(try roundTrips(leader: leader, follower: follower) == expected)
  }

  @Test func `a follower of 3.4, which sends its last index and no term, is probed entry by entry`() throws {
    let count = try roundTrips(leader: Self.log((1, 5), (3, 20)), follower: Self.log((1, 5), (2, 20))) {
      ($0.logTerm, $0.rejectHint) = (0, 25)
    }
    #expect(count == 21)
  }

  @Test func `a leader of 3.4, which reads no term, gains from the hint`() throws {
    let count = try roundTrips(leader: Self.log((1, 5), (2, 20)), follower: Self.log((1, 5), (3, 20))) {
      $0.logTerm = 0
    }
    #expect(count == 2)
  }

  @Test func `a hint beyond the leader's log only steps back by one entry`() throws {
    let count = try roundTrips(leader: Self.log((1, 5), (3, 4)), follower: Self.log((1, 5), (2, 4))) {
      ($0.logTerm, $0.rejectHint) = (.max, .max)
    }
    #expect(count == 5)
  }
}
