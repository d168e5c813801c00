import EtcdBase
import EtcdCLI
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

/// An entry in the wait queue of a lock or an election: a key of the session, which waits until all older keys are
/// deleted. As etcd 3.4: clientv3/concurrency/{mutex,election,key}.go.
///
/// Clients of etcd 3.4 can wait in the same queue: they name and order their keys alike.
struct Waiter {
  private let invocation: Invocation
  let session: Session
  let interruption: Interruption
  private let prefix: Bytes
  let key: Bytes
  /// The revision that created the key. 0 before `enter`.
  private var revision: Int64 = 0
  private(set) var header = ResponseHeader()
  /// Nil before the key is the oldest.
  private var presence: KeyPresence?

  init(_ invocation: Invocation, name: Bytes, _ session: Session) {
    self.invocation = invocation
    self.session = session
    interruption = Interruption(invocation.loop)
    prefix = name + [0x2F]
    key = prefix + String(session.lease, radix: 16).bytes
  }

  /// Joins the queue, and waits until this key is the oldest. Leaves the queue after a failure.
  mutating func acquire(_ value: Bytes, ifLost text: String) throws(Failure) {
    do throws(Failure) {
      if try !enter(value) {
        try wait()
        try verify(ifLost: text)
      }
      presence = KeyPresence(try invocation.client(), key, createRevision: revision, seenAt: header.revision)
      // A grant or a renewal that was delayed confirms too little time. The next renewal decides.
      invocation.loop.turn { isHeld || isLost || interruption.isRaised }
      if interruption.isRaised { throw Interruption.failure }
      if isLost { throw Failure(.error, text) }
    } catch {
      leaveQuietly()
      throw error
    }
  }

  /// The key was deleted, or its lease has ended.
  var isLost: Bool { session.isExpired || presence?.isDeleted == true }
  /// False once the key is lost, or soon may be because no renewal is confirmed.
  private var isHeld: Bool { !isLost && invocation.loop.clock < session.stopAt }

  /// Runs the event loop while the key is held, until `isDone`.
  func hold(until isDone: () -> Bool) {
    let loop: EventLoop = invocation.loop
    while isHeld, !isDone() { loop.pause(session.stopAt - loop.clock) { isLost || isDone() } }
  }

  /// Prints the key, stays in the queue until a signal arrives, and leaves it.
  func hold(_ pair: RangeResponse, ifExpired text: String) throws(Failure) {
    try invocation.printer().get(pair)
    hold { interruption.isRaised }
    guard interruption.isRaised else { throw Failure(.error, text) }
    try leave()
  }

  /// Request for the oldest key below the prefix.
  static func oldest(_ prefix: Bytes) -> RangeRequest {
    RangeRequest(
      key: prefix, rangeEnd: RangeEnd.ofPrefix(prefix), limit: 1, sortOrder: .ascend, sortTarget: .create)
  }

  /// Creates the key, and returns whether it is the oldest one. The session is new, so its key cannot exist yet.
  private mutating func enter(_ value: Bytes) throws(Failure) -> Bool {
    let put = PutRequest(key: key, value: value, lease: session.lease)
    let query = TxnRequest(
      compare: [Compare(result: .equal, target: .create, key: key, targetUnion: .createRevision(0))],
      success: [
        RequestOp(request: .requestPut(put)), RequestOp(request: .requestRange(Self.oldest(prefix))),
      ])
    let reply = try invocation.reply(EtcdRPC.txn, query, interruption)
    guard reply.succeeded, reply.responses.count == 2,
      case .responseRange(let first)? = reply.responses[1].response
    else { throw Failure(.error, "the key of a new lease is taken") }
    header = reply.header ?? ResponseHeader()
    revision = header.revision
    return first.kvs.first.map { $0.createRevision == revision } ?? true
  }

  /// Waits until no older key is left. Watches only the next older key, so that a deletion wakes one client and not
  /// all.
  private func wait() throws(Failure) {
    while let (older, now) = try youngestOlder() {
      let reader = try WatchReader(invocation, WatchCreateRequest(key: older, startRevision: now))
      var isGone = false
      while !isGone {
        guard let reply = try reader.next(interruption) else { throw Interruption.failure }
        isGone = reply.events.contains { $0.type == .delete }
      }
    }
  }

  private func youngestOlder() throws(Failure) -> (key: Bytes, revision: Int64)? {
    let query = RangeRequest(
      key: prefix, rangeEnd: RangeEnd.ofPrefix(prefix), limit: 1, sortOrder: .descend, sortTarget: .create,
      keysOnly: true, maxCreateRevision: revision - 1)
    let reply = try read(query)
    guard let found = reply.kvs.first else { return nil }
    return (found.key, reply.header?.revision ?? 0)
  }

  /// Checks after the wait that the key still exists: the lease may have expired meanwhile. As etcd 3.5: mutex.go,
  /// ErrSessionExpired.
  private mutating func verify(ifLost text: String) throws(Failure) {
    let reply = try pair()
    guard reply.kvs.first?.createRevision == revision else { throw Failure(.error, text) }
    header = reply.header ?? header
  }

  func pair() throws(Failure) -> RangeResponse {
    try read(RangeRequest(key: key))
  }

  /// A mirror's stale answer may lack the key of the holder, so this waits for a current one.
  private func read(_ query: RangeRequest) throws(Failure) -> RangeResponse {
    let balancer: Balancer? = try invocation.client().longLivedBalancer
    defer { balancer?.excluded = [] }
    while true {
      let reply = try invocation.reply(EtcdRPC.range, query, interruption)
      guard reply.header?.staleSeconds ?? 0 > 0 else { return reply }
      if let balancer, let mirror = balancer.currentEndpoint, balancer.excluded.insert(mirror).inserted,
        balancer.hasCandidate
      {
        continue
      }
      balancer?.excluded = []
      invocation.loop.pause(Limits.Etcdctl.keyCheckInterval) { interruption.isRaised }
      if interruption.isRaised { throw Interruption.failure }
      if session.isExpired { throw Failure(.error, "the lease has expired, and no endpoint has current data") }
    }
  }

  /// Deletes the key, unless another session has created it anew. Returns false if it was already gone. It waits for the end of
  /// an outage, unless a signal has arrived.
  @discardableResult
  func leave(deadline: Instant? = nil) throws(Failure) -> Bool {
    let query = TxnRequest(
      compare: [Compare(result: .equal, target: .create, key: key, targetUnion: .createRevision(revision))],
      success: [RequestOp(request: .requestDeleteRange(DeleteRangeRequest(key: key)))])
    var result: Result<TxnResponse, RPCFailure>?
    let client: Client = try invocation.client()
    let delete: () -> Void = { client.call(EtcdRPC.txn, query, deadline: deadline) { result = $0 } }
    // The deletion is sent only once, so a read first finds an endpoint that responds.
    if client.router.endpointCount > 1 {
      client.call(EtcdRPC.range, RangeRequest(key: key), deadline: deadline) { _ in delete() }
    } else {
      delete()
    }
    invocation.loop.turn { result != nil || interruption.isRaised }
    invocation.loop.pause(Limits.Etcdctl.unlockTime) { result != nil }
    guard let result else {
      throw Failure(.error, "cannot delete \(goQuoted(key)), which will expire with its lease")
    }
    return try result.reply().succeeded
  }

  /// Deletes the key after a failure. Ignores errors, so that the first failure is reported, and does not wait for the end of an outage.
  func leaveQuietly() { if revision != 0 { _ = try? leave(deadline: invocation.deadline) } }
}
