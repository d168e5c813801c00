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
    /// Wait until no key below the prefix is older than this one.
    case enqueue(prefix: Bytes, key: Bytes, revision: Int64)
    case leaveQueue(prefix: Bytes, revision: Int64)
    /// Read the key again, linearizably.
    case verify(RangeRequest)
    case grant(Grant)
    case refuse(RPCStatus)
    /// Remove the key: by its lease if that was granted for the call, else by itself. The result does not matter.
    case release(Release)
  }

  /// The content of a successful reply.
  struct Grant: Equatable {
    var header: ResponseHeader
    var key: Bytes
    var revision: Int64
    var lease: Int64
  }

  enum Release: Equatable {
    case lease(Int64)
    case key(TxnRequest)
  }

  enum Phase: Equatable { case new, granting, entering, proclaiming, waiting, verifying, over }

  let kind: Kind
  let name: Bytes
  private(set) var lease: Int64
  /// The lease was granted for this call, so no other call can use it.
  private(set) var ownsLease = false
  private(set) var key: Bytes = []
  private(set) var revision: Int64 = 0
  private(set) var phase = Phase.new
  /// From the transaction that created the key. A Campaign replies with it.
  private var entryHeader = ResponseHeader()
  /// There was no older key when this one was created, so there never will be.
  private var isFirst = false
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
    key = LockRecipe.key(name, lease: lease)
    return [.propose(LockRecipe.entry(key: key, name: name, value: value, lease: lease))]
  }

  private var value: Bytes {
    if case .campaign(let value) = kind { return value }
    return []
  }

  /// The transaction was applied: it created the key, or found it from an earlier call with the same lease.
  mutating func entryApplied(_ response: TxnResponse, header: ResponseHeader) -> [Effect] {
    entryHeader = header
    revision = header.revision
    guard let entry = LockRecipe.Entry(response) else {
      return refuse(.unmapped("etcdserver: an answer without its parts"))
    }
    isFirst = entry.count == 1
    if let found = entry.found { revision = found.createRevision }
    if isAbandoned { return giveUp() }
    if case .campaign(let value) = kind, let found = entry.found, found.value != value {
      phase = .proclaiming
      return [.propose(LockRecipe.proclamation(key: key, revision: revision, value: value, lease: lease))]
    }
    return queue()
  }

  /// A Campaign that found its key has set the new value, or the key was deleted meanwhile.
  mutating func proclaimed(_ succeeded: Bool) -> [Effect] {
    if isAbandoned { return giveUp() }
    return succeeded ? queue() : refuse(.electionNotLeader)
  }

  private mutating func queue() -> [Effect] {
    if isFirst { return grant(entryHeader) }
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
  mutating func keyWasLost() -> [Effect] {
    phase == .waiting ? refuseLost() : []
  }

  mutating func verified(_ found: KeyValue?, header: ResponseHeader) -> [Effect] {
    guard found?.createRevision == revision else {
      if !isAbandoned { return refuseLost() }
      phase = .over
      return []
    }
    if isAbandoned { return giveUp() }
    // As etcd 3.4: a Lock replies with the revision of its last read, a Campaign with that of its transaction.
    return grant(kind == .lock ? header : entryHeader)
  }

  // MARK: The end

  /// The last effect failed.
  mutating func failed(_ status: RPCStatus) -> [Effect] {
    switch phase {
    case .granting, .entering:
      phase = .over
      let refusal: [Effect] = isAbandoned ? [] : [.refuse(LockRecipe.error(status))]
      // The proposal may still be applied. Revoking the call's own lease deletes the key then.
      return refusal + (ownsLease ? [.release(.lease(lease))] : [])
    case .proclaiming, .verifying: return isAbandoned ? giveUp() : refuse(LockRecipe.error(status))
    case .new, .waiting, .over: return []
    }
  }

  /// The client cancelled, its connection ended, or its deadline passed.
  mutating func cancelled() -> [Effect] {
    switch phase {
    case .waiting: return [.leaveQueue(prefix: prefix, revision: revision)] + giveUp()
    case .granting, .entering, .proclaiming, .verifying:
      isAbandoned = true
      return []
    case .new, .over: return []
    }
  }

  private mutating func grant(_ header: ResponseHeader) -> [Effect] {
    phase = .over
    return [.grant(Grant(header: header, key: key, revision: revision, lease: lease))]
  }

  /// Fails the call and removes its key.
  mutating func refuse(_ status: RPCStatus) -> [Effect] { [.refuse(status)] + giveUp() }

  private mutating func refuseLost() -> [Effect] {
    phase = .over
    let refusal: Effect = .refuse(kind == .lock ? .mutexSessionExpired : .electionNotLeader)
    return ownsLease ? [refusal, .release(.lease(lease))] : [refusal]
  }

  /// Removes the key.
  private mutating func giveUp() -> [Effect] {
    phase = .over
    if ownsLease { return [.release(.lease(lease))] }
    return [.release(.key(LockRecipe.removal(key: key, revision: revision)))]
  }
}
