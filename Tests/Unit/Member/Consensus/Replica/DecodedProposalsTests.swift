import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct DecodedProposalsTests {
  private let now: Instant = Instant(nanoseconds: 1)

  private func put(_ id: UInt64, value: Bytes = [1]) -> InternalRaftRequest {
    InternalRaftRequest(body: .put(PutRequest(key: [1], value: value)), header: RequestHeader(id: id))
  }

  private func keeping(_ requests: [InternalRaftRequest]) -> DecodedProposals {
    var decoded = DecodedProposals()
    for request in requests { decoded.add(request, encoded: request.encoded()) }
    return decoded
  }

  private func entry(_ request: InternalRaftRequest) -> Entry { Entry(data: request.encoded()) }

  @Test func `a kept request is used once, and only for an entry with the proposed bytes`() {
    var decoded = keeping([put(1), put(2)])
    #expect(decoded.remove(for: entry(put(1, value: [2]))) == nil)
    #expect(decoded.remove(for: Entry()) == nil)
    #expect(decoded.remove(for: entry(put(1))) == put(1))
    #expect(decoded.remove(for: entry(put(1))) == nil)
    decoded.add(put(3), encoded: put(3).encoded())
    #expect(decoded.remove(for: entry(put(2))) == put(2))
    #expect(decoded.remove(for: entry(put(3))) == put(3))
    #expect(decoded.byteCount == 0)
  }

  @Test func `a lost proposal is dropped when its caller has failed`() {
    var decoded = keeping([put(1), put(2), put(3)])
    #expect(decoded.remove(for: entry(put(2))) == nil)
    decoded.dropFinished { $0 == 3 }
    #expect(decoded.remove(for: entry(put(3))) == put(3))
  }

  @Test func `the kept requests are limited in bytes`() {
    let value = Bytes(repeating: 0, count: Limits.Replica.decodedProposalBytes / 2)
    #expect(
      keeping([put(1, value: value), put(2, value: value)]).byteCount == put(1, value: value).encodedSize)
  }

  @Test func `a nested transaction is not kept`() {
    let nested = TxnRequest(failure: [RequestOp(request: .requestTxn(TxnRequest()))])
    #expect(keeping([InternalRaftRequest(body: .txn(nested), header: RequestHeader(id: 1))]).byteCount == 0)
  }

  @Test func `a replica keeps a request until it applies the entry`() throws {
    let (lone, caller) = (LoneReplica(), RecordingCaller())
    try lone.replica.propose(put(7), by: caller, now: now)
    #expect(lone.replica.waiters.decoded.byteCount == put(7).encodedSize)
    lone.run()
    #expect(lone.replica.waiters.decoded.byteCount == 0)
    #expect(caller.results.count == 1 && lone.replica.stateMachine.store.currentRevision == 2)
  }
}
