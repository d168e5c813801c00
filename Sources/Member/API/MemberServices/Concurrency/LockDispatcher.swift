import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMonitoring
import EtcdPlatform
import EtcdServices
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

/// Serves the calls of Lock and Election: proposes, reads, keeps the wait queues and replies.
///
/// A waiting call is an entry in a table, without a thread or a connection to ourselves. Its key is created with the rights of
/// the caller. Its cleanup is proposed in the member's own name, since the caller's token may expire while the call waits.
final class LockDispatcher {
  /// A Lock or Campaign call, and its state machine.
  final class LockCall {
    let call: ServerCall
    fileprivate(set) var waiter: LockWaiter
    /// Its key in `waiting`.
    fileprivate var token = -1
    /// Nil if the call began while authentication was off.
    fileprivate var user: Credential?

    fileprivate init(_ waiter: LockWaiter, _ call: ServerCall) {
      self.waiter = waiter
      self.call = call
    }
  }

  /// The removal of a key or lease that nobody holds any more.
  private struct Release {
    let body: InternalRaftRequest.Body
    /// What is proposed if `body` fails. A revocation is never retried: if the first one was applied, a lease with the same ID may have
    /// been granted since.
    let retry: TxnRequest?
    /// With the one that is about to be made.
    var attempts: Int = 1
  }

  private unowned let requests: any ClientRequests
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let leases: LeaseRenewals
  private let clients: LeaseClients
  private let store: Store
  private let hub: WatchHub
  let authorizer: Authorizer
  private let loop: EventLoop
  /// `--max-txn-ops`.
  private let txnOperationLimit: Int

  let internalWatches: InternalWatches
  private let queues: WaitQueues
  /// Calls in a wait queue, by token. Bounded by `Limits.Lock.waiters`.
  private var waiting: [Int: LockCall] = [:]
  private var nextToken = 0
  private var granted: GrantedKeys = GrantedKeys()
  /// Bounded by the calls that wait for them.
  private var searches: [OldestKeySearch] = []
  /// When to renew the leases that were made for waiting calls, the earliest first. Entries of finished calls are skipped.
  private var renewals: [(due: Instant, token: Int)] = []
  /// Releases that could not be proposed and will be retried. Bounded by `Limits.Lock.pendingReleases`.
  private var failedReleases: [Release] = []
  private var nextRetry = Instant(nanoseconds: 0)

  init(
    _ member: MemberContext, _ requests: any ClientRequests, _ authorizer: Authorizer, _ leases: LeaseRenewals,
    _ internalWatches: InternalWatches
  ) {
    self.requests = requests
    proposer = member.proposer
    status = member.status
    self.leases = leases
    clients = member.leaseClients
    store = member.stateMachine.store
    hub = member.stateMachine.hub
    self.authorizer = authorizer
    loop = member.loop
    txnOperationLimit = member.settings.maxTxnOps
    self.internalWatches = internalWatches
    queues = WaitQueues(store, internalWatches, loop)
  }

  // MARK: Lock and Campaign calls

  func begin(_ waiter: LockWaiter, for call: ServerCall) {
    let lockCall = LockCall(waiter, call)
    call.state = lockCall
    lockCall.user = try? authorizer.credential(of: call)
    perform(lockCall.waiter.start(), lockCall)
  }

  func cancelled(_ call: ServerCall) {
    guard let lockCall = call.state as? LockCall else { return }
    perform(lockCall.waiter.cancelled(), lockCall)
  }

  private func perform(_ effects: [LockWaiter.Effect], _ lockCall: LockCall) {
    for effect in effects { perform(effect, lockCall) }
  }

  private func perform(_ effect: LockWaiter.Effect, _ lockCall: LockCall) {
    switch effect {
    case .grantLease(let seconds): grantLease(seconds, lockCall)
    case .propose(let txn): propose(txn, lockCall)
    case .reclaim(let txn): reclaim(txn, lockCall)
    case .enqueue(let prefix, let key, let revision): enqueue(prefix, key, revision, lockCall)
    case .leaveQueue(let prefix, let revision):
      waiting[lockCall.token] = nil
      queues.leave(lockCall.token, prefix: prefix, created: revision)
    case .verify(let range): verify(range, lockCall)
    case .grant(let grant): reply(grant, lockCall)
    case .refuse(let status): lockCall.call.fail(status)
    case .release(let lease?, let txn):
      propose(Release(body: .leaseRevoke(LeaseRevokeRequest(id: lease)), retry: txn))
    case .release(nil, let txn): if let txn { propose(Release(body: .txn(txn), retry: txn)) }
    }
  }

  private func reply(_ grant: LockWaiter.Grant, _ lockCall: LockCall) {
    granted.insert(grant.key, created: grant.revision)
    switch lockCall.waiter.kind {
    case .lock: lockCall.call.reply(LockResponse(header: grant.header, key: grant.key))
    case .campaign:
      let leader = LeaderKey(
        name: lockCall.waiter.name, key: grant.key, rev: grant.revision, lease: grant.lease)
      lockCall.call.reply(CampaignResponse(header: grant.header, leader: leader))
    }
  }

  private func failed(_ status: RPCStatus, _ lockCall: LockCall) {
    perform(lockCall.waiter.failed(status), lockCall)
  }

  // MARK: Proposals and reads

  private func grantLease(_ seconds: Int64, _ lockCall: LockCall) {
    grantLease(seconds, for: lockCall.call) { [self] id, failure in
      if let failure { return failed(failure, lockCall) }
      perform(lockCall.waiter.leaseGranted(id), lockCall)
    }
  }

  /// Grants a lease for a call; `done` gets its ID, or the reason why there is none.
  func grantLease(_ seconds: Int64, for call: ServerCall, then done: @escaping (Int64, RPCStatus?) -> Void) {
    let request = LeaseGrantRequest(
      ttl: seconds, id: call.exchange.headers.leaseIDs.map { System.random(in: $0) } ?? proposer.newLeaseID())
    propose(.leaseGrant(request), for: call) { result in
      switch result {
      case .leaseGrant(let reply): done(reply.id, nil)
      case .failed(let status): done(0, status)
      default: done(0, .missingResult)
      }
    }
  }

  /// Proposes a request with the permissions of a call's user. As in `DeferredMessages`, a refusal counts only after a read index.
  func propose(
    _ body: InternalRaftRequest.Body, for call: ServerCall, isConfirmed: Bool = false,
    then done: @escaping (ApplyResult) -> Void
  ) {
    do throws(RPCStatus) {
      try authorizer.requireUser(call)
      let isAnonymous: Bool = !authorizer.isEnabled
      try requests.propose(body, for: call) { [self] result in
        // Authentication was enabled before the entry was applied, so no member has executed it.
        guard isAnonymous, case .failed(.userEmpty) = result, authorizer.isEnabled, !call.isFinished else {
          return done(result)
        }
        propose(body, for: call, isConfirmed: true, then: done)
      }
    } catch {
      guard error.dependsOnState, !isConfirmed, status.mayLag(behind: call) else { return done(.failed(error)) }
      proposer.awaitReadIndex { [self] failure in
        if let failure = failure ?? (call.isFinished ? error : nil) { return done(.failed(failure)) }
        propose(body, for: call, isConfirmed: true, then: done)
      }
    }
  }

  private func propose(_ txn: TxnRequest, _ lockCall: LockCall) {
    propose(txn, for: lockCall.call) { [self] response, header, failure in
      if let failure { return failed(failure, lockCall) }
      if !lockCall.call.isFinished {
        clients.note(
          LeaseID(lockCall.waiter.lease), by: authorizer.leaseClient(of: lockCall.call), at: loop.now)
      }
      perform(lockCall.waiter.applied(response, header: header, granted: granted), lockCall)
    }
  }

  /// Proposes a transaction for a call; `done` gets its response and a complete header, or the reason why it failed.
  func propose(
    _ txn: TxnRequest, for call: ServerCall,
    then done: @escaping (TxnResponse, ResponseHeader, RPCStatus?) -> Void
  ) {
    do throws(RPCStatus) { try RequestChecks.check(txn, operationLimit: txnOperationLimit) } catch {
      return done(TxnResponse(), ResponseHeader(), error)
    }
    propose(.txn(txn), for: call) { [self] in report($0, to: done) }
  }

  private func report(_ result: ApplyResult, to done: (TxnResponse, ResponseHeader, RPCStatus?) -> Void) {
    switch result {
    case .txn(let response): done(response, status.header(revision: response.header?.revision ?? 0), nil)
    case .failed(let failure): done(TxnResponse(), ResponseHeader(), failure)
    default: done(TxnResponse(), ResponseHeader(), .missingResult)
    }
  }

  private func reclaim(_ txn: TxnRequest, _ lockCall: LockCall) {
    proposer.proposeOwn(.txn(txn)) { [self] result in
      report(result) { response, header, failure in
        if let failure { return failed(failure, lockCall) }
        perform(lockCall.waiter.applied(response, header: header, granted: granted), lockCall)
      }
    }
  }

  private func verify(_ range: RangeRequest, _ lockCall: LockCall) {
    proposer.awaitReadIndex { [self] failure in
      if let failure { return failed(failure, lockCall) }
      store.whenInMemory(range) { [self] in
        let found = try? store.range(range).kvs.first
        perform(lockCall.waiter.verified(found, header: status.header()), lockCall)
      }
    }
  }

  /// Finds the oldest key below a name, as of a moment after the call began.
  func findOldest(
    _ name: Bytes, for call: ServerCall, then done: @escaping (KeyValue?, ResponseHeader, RPCStatus?) -> Void
  ) {
    // This read waits for the read index and checks the right to read the prefix. Its count is not used.
    requests.read(LockRecipe.count(name), for: call) { [self] _, failure in
      if let failure { return done(nil, ResponseHeader(), failure) }
      let search = OldestKeySearch(store, name) { [unowned status] in done($0, status.header(), nil) }
      if !search.step() { searches.append(search) }
    }
  }

  /// One slice a turn for all searches, round robin.
  private func stepSearches() {
    guard !searches.isEmpty else { return }
    let search = searches.removeFirst()
    if !search.step() { searches.append(search) }
    if !searches.isEmpty { loop.post {} }
  }

  // MARK: Wait queues

  private func enqueue(_ prefix: Bytes, _ key: Bytes, _ revision: Int64, _ lockCall: LockCall) {
    // The key may have been deleted since it was created. The queue sees only later deletions.
    guard store.createRevision(of: key) == revision else {
      return perform(lockCall.waiter.keyWasLost(), lockCall)
    }
    lockCall.token = nextToken
    nextToken += 1
    guard waiting.count < Limits.Lock.waiters,
      queues.enqueue(lockCall.token, prefix: prefix, key: key, created: revision)
    else { return perform(lockCall.waiter.refuse(.tooManyRequests), lockCall) }
    waiting[lockCall.token] = lockCall
    if lockCall.waiter.ownsLease { renewals.append((loop.now + Self.renewalInterval, lockCall.token)) }
  }

  /// Continues the calls whose turn has come. Call it at the end of each turn, after the hub's events were delivered.
  func settle() {
    queues.settle { notice in
      switch notice {
      case .turn(let token):
        if let lockCall = waiting.removeValue(forKey: token) { perform(lockCall.waiter.turnCame(), lockCall) }
      case .lost(let token, let claimedAt):
        if let lockCall = waiting.removeValue(forKey: token) {
          perform(lockCall.waiter.keyWasLost(claimedAt: claimedAt), lockCall)
        }
      }
    }
    stepSearches()
    internalWatches.closeIfUnused()
    // The next turn must not wait for an event if the calls above began reads or watches.
    if hub.hasCatchingUp { loop.post {} }
  }

  /// Fails the waiting calls whose user may no longer take their lock, and removes their keys.
  func failRevoked() {
    for lockCall in waiting.values where waiting[lockCall.token] != nil {
      let access: StandingAccess = authorizer.standingAccess(of: &lockCall.user, lockCall.call)
      guard access != .unrestricted,
        let refusal = access.refusal(toWrite: lockCall.waiter.key)
          ?? access.refusal(toRead: LockRecipe.keys(lockCall.waiter.name))
      else { continue }
      perform(lockCall.waiter.cancelled() + [.refuse(LockRecipe.error(refusal))], lockCall)
    }
  }

  /// Fails all waiting calls; the member stops. Their keys stay until their leases end.
  func failWaiting(_ status: RPCStatus) {
    for lockCall in waiting.values { lockCall.call.fail(status) }
    waiting = [:]
    failedReleases = []
  }

  // MARK: Leases of waiting calls

  /// Three renewals in a lease's life, as Go's client does it.
  private static let renewalInterval = TimeSpan.seconds(LockRecipe.sessionSeconds / 3)

  func tick(now: Instant) {
    renewLeases(now: now)
    guard !failedReleases.isEmpty, now >= nextRetry else { return }
    nextRetry = now + Limits.Lock.releaseRetryInterval
    for release in exchange(&failedReleases, with: []) { propose(release) }
  }

  private func renewLeases(now: Instant) {
    guard let first = renewals.first, first.due <= now else { return }
    let due = renewals.prefix { $0.due <= now }
    renewals.removeFirst(due.count)
    for (_, token) in due {
      guard let lockCall = waiting[token] else { continue }
      // A failure is ignored: the next renewal is due before the lease ends. If all fail, the lease ends and the call fails.
      leases.add(lockCall.waiter.lease)
      renewals.append((now + Self.renewalInterval, token))
    }
  }

  // MARK: Releases

  /// Deletes a key, or revokes its lease. A key that stays would block all waiters behind it while its lease is kept alive, so a
  /// release that cannot be proposed now is retried.
  private func propose(_ release: Release) {
    proposer.proposeOwn(release.body) { [self] result in
      guard case .failed(let status) = result else { return }
      // The entry has no user if authentication was enabled after it was proposed.
      let isTransient = status.code == .unavailable || status.code == .resourceExhausted || status == .userEmpty
      guard isTransient, let txn = release.retry, release.attempts < Limits.Lock.releaseAttempts,
        failedReleases.count < Limits.Lock.pendingReleases
      else { return }
      failedReleases.append(Release(body: .txn(txn), retry: txn, attempts: release.attempts + 1))
    }
  }
}
