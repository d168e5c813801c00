import EtcdBase
import EtcdWire

/// The state machine of one Lock or Campaign call. Each event returns effects; `LockDispatcher` performs them and reports the
/// results as events.
///
/// The caller's lease holds one key, `name/<lease in hex>`. The oldest key below the name holds the lock; the others wait until
/// all older keys are deleted. As etcd 3.4: clientv3/concurrency/{mutex,election,key}.go, behind api/v3lock/lock.go and
/// api/v3election/election.go.
///
/// Three things are better than in 3.4. The key is read again after the wait, so that a lease that has ended does not get the
/// lock (3.5: mutex.go, ErrSessionExpired). A cancelled call deletes its key, even one that is not in the store yet. A lease that
/// was granted for the call lives as long as the call waits.
///
/// Several calls can share a key, as when a client retries at another member while its first call still waits. The cleanup of one must not
/// take the lock from another, however late it is applied. So a key belongs to the call that has written it last:
///
/// - A call that finds its key *claims* it by writing it again. It gets the lock only while the latest write is its own.
/// - A call that gives up deletes the key only if the latest write is its own, and no other call can have got the lock before that write.
/// - If another call claims a waiting key and then gives up, the calls that still wait start over, at the end of the queue.
struct LockWaiter {
  enum Kind: Equatable {
    case lock
    /// A Campaign, with the value of its key.
    case campaign(Bytes)
  }

  enum Effect: Equatable {
    /// Grant a lease for this call, with this time to live in seconds.
    case grantLease(Int64)
    case propose(TxnRequest)
    /// Propose this in the member's own name: the caller's token may have expired while the call waited.
    case reclaim(TxnRequest)
    /// Wait until no key below the prefix is older than this one.
    case enqueue(prefix: Bytes, key: Bytes, revision: Int64)
    case leaveQueue(prefix: Bytes, revision: Int64)
    /// Read the key again, linearizably.
    case verify(RangeRequest)
    case grant(Grant)
    case refuse(RPCStatus)
    /// Revoke the lease that was granted for the call, if any, or else delete the key. The result does not matter.
    case release(lease: Int64?, key: TxnRequest?)
  }

  /// The content of a successful reply.
  struct Grant: Equatable {
    var header: ResponseHeader
    var key: Bytes
    var revision: Int64
    var lease: Int64
  }

  enum Phase: Equatable { case new, granting, entering, claiming, waiting, verifying, reclaiming, over }

  let kind: Kind
  let name: Bytes
  private(set) var lease: Int64
  /// The lease was granted for this call, so no other call can use it.
  private(set) var ownsLease = false
  private(set) var key: Bytes = []
  /// The revision that created the key.
  private(set) var revision: Int64 = 0
  /// The revision at which this call wrote the key; nil while the call may not delete it.
  private var written: Int64?
  private(set) var phase = Phase.new
  /// From the transaction that created the key. A Campaign replies with it.
  private var entryHeader = ResponseHeader()
  /// The call was cancelled while an effect was under way. Its result will be undone.
  private var isAbandoned = false

  init(_ kind: Kind, name: Bytes, lease: Int64) {
    self.kind = kind
    self.name = name
    self.lease = lease
  }

  var prefix: Bytes { LockRecipe.prefix(name) }

  // MARK: Creating the key

  mutating func start() -> [Effect] {
    if lease == 0 {
      phase = .granting
      return [.grantLease(LockRecipe.sessionSeconds)]
    }
    return enter()
  }

  mutating func leaseGranted(_ id: Int64) -> [Effect] {
    lease = id
    ownsLease = true
    return isAbandoned ? giveUp() : enter()
  }

  private mutating func enter() -> [Effect] {
    phase = .entering
    written = nil
    key = LockRecipe.key(name, lease: lease)
    return [.propose(LockRecipe.entry(key: key, name: name, value: value, lease: lease))]
  }

  private var value: Bytes {
    if case .campaign(let value) = kind { return value }
    return []
  }

  /// The transaction of the last `propose` or `reclaim` effect was applied.
  mutating func applied(_ response: TxnResponse, header: ResponseHeader, granted: GrantedKeys) -> [Effect] {
    switch phase {
    case .entering: entered(response, header, granted)
    case .claiming: claimed(response, header)
    default: isAbandoned ? giveUp() : response.succeeded ? grant(header) : lost()
    }
  }

  /// The transaction has created the key, or found it from another call with the same lease.
  private mutating func entered(_ response: TxnResponse, _ header: ResponseHeader, _ granted: GrantedKeys)
    -> [Effect]
  {
    entryHeader = header
    guard let entry = LockRecipe.Entry(response) else {
      return refuse(.unmapped("etcdserver: an answer without its parts"))
    }
    if let found = entry.found {
      revision = found.createRevision
      let needsNoWrite: Bool = granted.contains(found) && (kind == .lock || found.value == value)
      return needsNoWrite ? queue(isFirst: true, header) : claim(found)
    }
    revision = header.revision
    written = header.revision
    return queue(isFirst: entry.count == 1, header)
  }

  private mutating func claim(_ found: KeyValue) -> [Effect] {
    if isAbandoned { return giveUp() }
    phase = .claiming
    return [.propose(LockRecipe.claim(found, name: name, value: kind == .lock ? nil : value, lease: lease))]
  }

  private mutating func claimed(_ response: TxnResponse, _ header: ResponseHeader) -> [Effect] {
    let found: KeyValue? = LockRecipe.lastKey(in: response)
    guard response.succeeded else {
      // Another call has claimed or deleted the key in the meantime. A claim is taken back only when the key's turn has come.
      return isAbandoned || found?.createRevision == revision ? queue(isFirst: false, header) : enter()
    }
    let isFirst: Bool = found == nil
    written = isFirst ? nil : header.revision
    return queue(isFirst: isFirst, header)
  }

  /// - Parameter isFirst: there is no older key, so there never will be.
  private mutating func queue(isFirst: Bool, _ header: ResponseHeader) -> [Effect] {
    if isAbandoned { return giveUp() }
    if isFirst { return grant(header) }
    phase = .waiting
    return [.enqueue(prefix: prefix, key: key, revision: revision)]
  }

  // MARK: Waiting

  /// No older key is left. The key is read again before the reply.
  mutating func turnCame() -> [Effect] {
    guard phase == .waiting else { return [] }
    phase = .verifying
    return [.verify(RangeRequest(key: key, keysOnly: true))]
  }

  /// The key was deleted, perhaps since its lease ended.
  ///
  /// - Parameter claimedAt: see `WaitQueue.Notice.lost`.
  mutating func keyWasLost(claimedAt: Int64 = 0) -> [Effect] {
    guard phase == .waiting else { return [] }
    return claimedAt > written ?? 0 ? enter() : lost()
  }

  mutating func verified(_ found: KeyValue?, header: ResponseHeader) -> [Effect] {
    if isAbandoned { return giveUp() }
    guard let found, found.createRevision == revision else { return lost() }
    if found.modRevision == written { return grant(header) }
    phase = .reclaiming
    written = nil
    return [.reclaim(LockRecipe.proclamation(key: key, revision: revision, value: nil, lease: lease))]
  }

  private mutating func lost() -> [Effect] {
    written = nil
    return refuse(kind == .lock ? .mutexSessionExpired : .electionNotLeader)
  }

  // MARK: The end

  /// The last effect failed. A proposal may still be applied: its key then stays until the client unlocks it or its lease ends.
  mutating func failed(_ status: RPCStatus) -> [Effect] {
    switch phase {
    case .granting, .entering, .claiming, .verifying, .reclaiming:
      isAbandoned ? giveUp() : refuse(LockRecipe.error(status))
    case .new, .waiting, .over: []
    }
  }

  /// The client cancelled, its connection ended, or its deadline passed.
  mutating func cancelled() -> [Effect] {
    switch phase {
    case .waiting: return [.leaveQueue(prefix: prefix, revision: revision)] + giveUp()
    case .granting, .entering, .claiming, .verifying, .reclaiming:
      isAbandoned = true
      return []
    case .new, .over: return []
    }
  }

  /// As etcd 3.4: a Lock replies with the revision of its last request, a Campaign with that of its first.
  private mutating func grant(_ header: ResponseHeader) -> [Effect] {
    phase = .over
    return [
      .grant(Grant(header: kind == .lock ? header : entryHeader, key: key, revision: revision, lease: lease))
    ]
  }

  /// Fails the call and removes what is its own.
  mutating func refuse(_ status: RPCStatus) -> [Effect] { [.refuse(status)] + giveUp() }

  private mutating func giveUp() -> [Effect] {
    phase = .over
    let withdrawal: TxnRequest? = written.map { LockRecipe.withdrawal(key: key, revision: $0) }
    return ownsLease || withdrawal != nil ? [.release(lease: ownsLease ? lease : nil, key: withdrawal)] : []
  }
}
