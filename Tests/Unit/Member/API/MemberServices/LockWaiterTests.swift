import EtcdBase
import EtcdWire
import Testing

@testable import EtcdMemberServices

/// The state machine of one Lock or Campaign, without a member.
@Suite struct LockWaiterTests {
  private let name = Bytes("n".utf8)
  private let key = Bytes("n/1f".utf8)

  private func waiter(_ kind: LockWaiter.Kind = .lock, lease: Int64 = 0x1f) -> LockWaiter {
    LockWaiter(kind, name: name, lease: lease)
  }

  private func header(_ revision: Int64) -> ResponseHeader { ResponseHeader(revision: revision) }

  /// The store's answer to the entry: made now, or found with this value and revision.
  private func entry(others: Int64, found: KeyValue? = nil) -> TxnResponse {
    let count = ResponseOp(response: .responseRange(RangeResponse(count: others + 1)))
    let first =
      found.map { ResponseOp(response: .responseRange(RangeResponse(kvs: [$0]))) }
      ?? ResponseOp(response: .responsePut(PutResponse()))
    return TxnResponse(succeeded: found == nil, responses: [first, count])
  }

  private func waiting(_ kind: LockWaiter.Kind = .lock, lease: Int64 = 0x1f) -> LockWaiter {
    var it = waiter(kind, lease: lease)
    _ = it.start()
    if lease == 0 { _ = it.leaseGranted(0x1f) }
    _ = it.applied(entry(others: 1), header: header(7))
    return it
  }

  private func withdrawal(_ revision: Int64) -> TxnRequest {
    LockRecipe.withdrawal(key: key, revision: revision)
  }
  private var removal: LockWaiter.Effect { .release(lease: nil, key: withdrawal(7)) }
  private var entering: LockWaiter.Effect {
    .propose(LockRecipe.entry(key: key, name: name, value: [], lease: 0x1f))
  }
  private var found: KeyValue { KeyValue(key: key, createRevision: 3, modRevision: 4, value: [1]) }

  private func claimed(hasOlderKey: Bool) -> TxnResponse {
    let older = RangeResponse(kvs: hasOlderKey ? [KeyValue()] : [])
    return TxnResponse(succeeded: true, responses: [ResponseOp(), ResponseOp(response: .responseRange(older))])
  }

  /// It has found its key, and waits for its claim to be applied.
  private func claiming() -> LockWaiter {
    var it = waiter()
    _ = it.start()
    #expect(
      it.applied(entry(others: 2, found: found), header: header(8))
        == [.propose(LockRecipe.claim(found, name: name, value: nil, lease: 0x1f))])
    return it
  }

  @Test func `a free lock is held with its first transaction`() {
    var it = waiter()
    #expect(it.start() == [.propose(LockRecipe.entry(key: key, name: name, value: [], lease: 0x1f))])
    #expect(
      it.applied(entry(others: 0), header: header(7))
        == [.grant(.init(header: header(7), key: key, revision: 7, lease: 0x1f))])
    #expect(it.cancelled() == [], "what was granted is the caller's to unlock")
  }

  @Test func `without a lease one is made first, and named in the key`() {
    var it = waiter(lease: 0)
    #expect(it.start() == [.grantLease(60)])
    #expect(it.leaseGranted(0x1f) == [.propose(LockRecipe.entry(key: key, name: name, value: [], lease: 0x1f))])
    #expect(it.ownsLease)
  }

  @Test func `a waiter is granted only after another verify at its key`() {
    var it = waiting()
    #expect(it.phase == .waiting)
    #expect(it.turnCame() == [.verify(RangeRequest(key: key, keysOnly: true))])
    #expect(
      it.verified(KeyValue(key: key, createRevision: 7, modRevision: 7), header: header(9))
        == [.grant(.init(header: header(9), key: key, revision: 7, lease: 0x1f))])
  }

  @Test func `a campaign answers with the revision of its entry, however long it waited`() {
    var it = waiting(.campaign([1]))
    _ = it.turnCame()
    #expect(
      it.verified(KeyValue(key: key, createRevision: 7, modRevision: 7), header: header(9))
        == [.grant(.init(header: header(7), key: key, revision: 7, lease: 0x1f))])
  }

  @Test func `a key that went, or came again, is refused and never granted`() {
    for found in [nil, KeyValue(key: key, createRevision: 8)] {
      var it = waiting()
      _ = it.turnCame()
      #expect(it.verified(found, header: header(9)) == [.refuse(.mutexSessionExpired)])
    }
    var it = waiting()
    #expect(it.keyWasLost() == [.refuse(.mutexSessionExpired)])
    #expect(it.turnCame() == [], "it is over")
    var candidate = waiting(.campaign([1]))
    #expect(candidate.keyWasLost() == [.refuse(.electionNotLeader)])
  }

  @Test func `a call that finds its key claims it, keeps its place, and withdraws only its own write`() {
    var it = claiming()
    #expect(
      it.applied(claimed(hasOlderKey: true), header: header(9))
        == [.enqueue(prefix: Bytes("n/".utf8), key: key, revision: 3)])
    #expect(it.cancelled().last == .release(lease: nil, key: withdrawal(9)))
  }

  @Test func `a candidate that comes again claims its key with its new value`() {
    var it = waiter(.campaign([2]))
    _ = it.start()
    #expect(
      it.applied(entry(others: 1, found: found), header: header(9))
        == [.propose(LockRecipe.claim(found, name: name, value: [2], lease: 0x1f))])
  }

  @Test func `a holder calls again without a write`() {
    var granted = GrantedKeys()
    granted.insert(key, created: 3)
    var it = waiter()
    _ = it.start()
    #expect(
      it.applied(entry(others: 1, found: found), header: header(9), granted: granted)
        == [.grant(.init(header: header(9), key: key, revision: 3, lease: 0x1f))])
    #expect(!granted.contains(KeyValue(key: key, createRevision: 3 + Int64(Limits.Lock.grantedKeys))))
  }

  @Test func `an abandoned call leaves a key that it has found alone`() {
    var it = waiter()
    _ = it.start()
    _ = it.cancelled()
    #expect(it.applied(entry(others: 1, found: found), header: header(9)) == [])
  }

  @Test func `a canceled claim does not release a lock that another call may hold`() {
    var it = claiming()
    var patient = it
    _ = it.cancelled()
    #expect(it.applied(claimed(hasOlderKey: false), header: header(9)) == [])
    #expect(
      patient.applied(claimed(hasOlderKey: false), header: header(9))
        == [.grant(.init(header: header(9), key: key, revision: 3, lease: 0x1f))])
  }

  @Test func `a call whose claim comes too late waits without the key, or creates it if it is gone`() {
    var it = claiming()
    var other = it
    #expect(it.applied(TxnResponse(succeeded: false), header: header(9)) == [entering])
    let taken = TxnResponse(responses: [ResponseOp(response: .responseRange(RangeResponse(kvs: [found])))])
    #expect(
      other.applied(taken, header: header(9)) == [.enqueue(prefix: Bytes("n/".utf8), key: key, revision: 3)])
    #expect(other.cancelled() == [.leaveQueue(prefix: Bytes("n/".utf8), revision: 3)])
  }

  @Test func `a waiter claims its key back before it gets the lock, and never recreates an unlocked key`() {
    var it = waiting()
    _ = it.turnCame()
    #expect(
      it.verified(KeyValue(key: key, createRevision: 7, modRevision: 8), header: header(9))
        == [.reclaim(LockRecipe.proclamation(key: key, revision: 7, value: nil, lease: 0x1f))])
    var late = it
    #expect(
      it.applied(TxnResponse(succeeded: true), header: header(10))
        == [.grant(.init(header: header(10), key: key, revision: 7, lease: 0x1f))])
    #expect(late.applied(TxnResponse(succeeded: false), header: header(10)) == [.refuse(.mutexSessionExpired)])
  }

  @Test func `a waiter starts over only if another call has claimed its lost key`() {
    var it = waiting()
    var alone = it
    #expect(it.keyWasLost(claimedAt: 8) == [entering])
    #expect(alone.keyWasLost(claimedAt: 7) == [.refuse(.mutexSessionExpired)])
  }

  @Test func `whoever gives up in queue leaves it and takes the key along`() {
    var it = waiting()
    #expect(it.cancelled() == [.leaveQueue(prefix: Bytes("n/".utf8), revision: 7), removal])
    #expect(it.cancelled() == [])
  }

  @Test func `a lease of the call's own is taken away whole`() {
    var it = waiting(lease: 0)
    #expect(
      it.cancelled() == [
        .leaveQueue(prefix: Bytes("n/".utf8), revision: 7), .release(lease: 0x1f, key: withdrawal(7)),
      ])
    var early = waiter(lease: 0)
    _ = early.start()
    #expect(early.cancelled() == [], "the grant is on its way")
    #expect(early.leaseGranted(0x1f) == [.release(lease: 0x1f, key: nil)])
  }

  @Test func `whoever gives up while an answer is awaited is undone by it`() {
    var entering = waiter()
    _ = entering.start()
    #expect(entering.cancelled() == [])
    #expect(entering.applied(entry(others: 1), header: header(7)) == [removal])
    var verifying = waiting()
    _ = verifying.turnCame()
    #expect(verifying.cancelled() == [])
    #expect(
      verifying.verified(KeyValue(key: key, createRevision: 7, modRevision: 7), header: header(9)) == [removal])
  }

  @Test func `an inner error keeps its text and loses its code`() {
    var it = waiter()
    _ = it.start()
    #expect(
      it.failed(.leaseNotFound) == [.refuse(RPCStatus(.unknown, "etcdserver: requested lease not found"))])
    var own = waiter(lease: 0)
    _ = own.start()
    _ = own.leaseGranted(0x1f)
    #expect(
      own.failed(.timeout) == [
        .refuse(.unmapped("etcdserver: request timed out")), .release(lease: 0x1f, key: nil),
      ],
      "the entry may still be applied")
    var verifying = waiting()
    _ = verifying.turnCame()
    #expect(verifying.failed(.noLeader) == [.refuse(.unmapped("etcdserver: no leader")), removal])
  }

  @Test func `keys are named as Go names them`() {
    #expect(LockRecipe.key([], lease: 255) == Bytes("/ff".utf8))
    #expect(LockRecipe.key(Bytes("a/b".utf8), lease: -255) == Bytes("a/b/-ff".utf8))
    #expect(LockRecipe.key(Bytes("m".utf8), lease: .min) == Bytes("m/-8000000000000000".utf8))
  }
}

extension LockWaiter {
  /// For a member that has not granted any lock yet.
  fileprivate mutating func applied(_ response: TxnResponse, header: ResponseHeader) -> [Effect] {
    applied(response, header: header, granted: GrantedKeys())
  }
}
