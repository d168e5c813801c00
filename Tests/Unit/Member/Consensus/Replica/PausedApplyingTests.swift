import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct PausedApplyingTests {
  private let lone = LoneReplica()
  private var replica: Replica { lone.replica }
  private let now = Instant(nanoseconds: 1)

  private func propose(_ body: InternalRaftRequest.Body) throws {
    try replica.proposeOwn(body, id: replica.requestIDs.next(), by: nil, now: now)
  }

  private func put(_ key: String, bytes: Int = 1) throws {
    try propose(.put(PutRequest(key: key.bytes, value: Bytes(repeating: 1, count: bytes))))
  }

  /// Runs one turn, and returns the number of entries that it applies.
  private func turn(pausingAfter limit: Int = .max) -> Int {
    var count = 0
    replica.beginTurn(now: now)
    while replica.advance(now: now) {
      while !replica.output.isEmpty { lone.write() }
      while replica.applyNext(now: now) != nil {
        count += 1
        if count == limit { replica.pauseApplying(now: now) }
      }
    }
    _ = replica.continueDeletions()
    return count
  }

  @Test func `entries that are committed together are applied once each, over several turns`() throws {
    let before = replica.node.log.applied
    for number in 0..<10 { try put("k\(number)") }
    #expect(turn(pausingAfter: 3) == 3 && replica.node.log.applied == before + 3 && replica.hasWork)
    #expect(turn(pausingAfter: 4) == 4 && turn() == 3 && !replica.hasWork)
    #expect(replica.stateMachine.store.currentRevision == 11)
  }

  @Test func `large writes behind a deletion are applied one a turn`() throws {
    for number in 0..<50 { try put("k\(number)") }
    lone.run()
    replica.stateMachine.store.deletionSlice = 1
    try propose(.deleteRange(DeleteRangeRequest(key: "k".bytes, rangeEnd: "l".bytes)))
    for number in 0..<3 { try put("large\(number)", bytes: 200_000) }
    #expect(turn() == 2)
    #expect(!replica.stateMachine.store.isDeleting && turn() == 2)
  }

  @Test func `a burst of small deletions is deferred, but the same deletions one at a time are not`() throws {
    let store = replica.stateMachine.store
    store.deletionSlice = 4
    for isBurst in [true, false] {
      for number in 0..<120 { try put("\(number / 4)/\(number)") }
      lone.run()
      for group in 0..<30 {
        try propose(.deleteRange(DeleteRangeRequest(key: "\(group)/".bytes, rangeEnd: "\(group)0".bytes)))
        if !isBurst { #expect(turn() == 1 && replica.stateMachine.changes.count == 4) }
      }
      try put("29/119")
      for _ in 0..<31 where replica.hasWork { _ = turn(pausingAfter: 5) }
      #expect(store.keyCount == 1 && store.isDeleting == isBurst)
      for _ in 0..<100 { _ = turn() }
      #expect(store.keyCount == 1 && !store.isDeleting)
    }
  }

  @Test(arguments: [false, true])
  func `behind too many entries only revocations are proposed, and only if they are preferred`(
    isPreferred: Bool
  ) throws {
    let lone = LoneReplica(prefersRevocations: isPreferred)
    func refusal(_ body: InternalRaftRequest.Body) -> RPCStatus? {
      do throws(RPCStatus) {
        try lone.replica.proposeOwn(body, id: lone.replica.requestIDs.next(), by: nil, now: now)
      } catch { return error }
      return nil
    }
    for _ in 0...Limits.Replica.unappliedEntries { #expect(refusal(.put(PutRequest(key: [1]))) == nil) }
    _ = lone.replica.advance(now: now)
    lone.write()
    #expect(refusal(.put(PutRequest(key: [1]))) == .tooManyRequests)
    #expect(refusal(.leaseRevoke(LeaseRevokeRequest(id: 1))) == (isPreferred ? nil : .tooManyRequests))
  }
}
