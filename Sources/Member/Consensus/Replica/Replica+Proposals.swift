import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdWire

// Proposals: the way of requests into the log.

extension Replica {
  /// Proposes an encoded request. `caller` gets the result when it is applied here, or the failure.
  ///
  /// - Parameters:
  ///   - id: the number inside the request, from `requestIDs`; the applied entry is recognised by it.
  ///   - isOwn: the member proposes this for itself, so the limit for clients' requests does not apply.
  ///   - isRevocation: of a lease; see `ReplicaOptions.prefersRevocations`.
  package func propose(
    _ data: Bytes, id: UInt64, by caller: (any ReplicaCaller)?, isOwn: Bool = false, isRevocation: Bool = false,
    now: Instant
  ) throws(RPCStatus) {
    if isStopped { throw .stopped }
    if isStalled, let stall { throw stall }
    let backlog: UInt64 = Limits.Replica.unappliedEntries * (isRevocation && options.prefersRevocations ? 2 : 1)
    if node.log.committed > node.log.applied + backlog { throw .tooManyRequests }
    if data.count > options.maxRequestBytes, !isOwn { throw .requestTooLarge }
    if canReachLeader(now: now) {
      try send(data)
    } else if !waiters.held.add(data, id: id) {
      counters.failedProposals += 1
      throw .noLeader
    }
    if let caller { proposals.add(id, caller, deadline: now + options.requestTimeout) }
  }

  /// Proposes a client's request, whose header has an ID from `requestIDs`.
  package func propose(_ request: consuming InternalRaftRequest, by caller: any ReplicaCaller, now: Instant)
    throws(RPCStatus)
  {
    let data: Bytes = request.encoded()
    let isRevocation: Bool = request.body?.isRevocation ?? false
    try propose(data, id: request.header?.id ?? 0, by: caller, isRevocation: isRevocation, now: now)
    waiters.decoded.add(request, encoded: data)
  }

  /// Proposes a request of the member itself, with the rights of root.
  /// As etcd 3.4: auth/store.go, WithRoot.
  package func proposeOwn(
    _ body: InternalRaftRequest.Body, id: UInt64, by caller: (any ReplicaCaller)?, now: Instant
  ) throws(RPCStatus) {
    var header = RequestHeader(id: id)
    // A sign-in needs no rights.
    let needsRights = if case .authenticate = body { false } else { true }
    if stateMachine.auth.isEnabled, needsRights {
      header.username = "root"
      // Every release refuses an entry whose revision is older than its users. Root's permissions cannot change, so this one never is.
      header.authRevision = .max
    }
    let request = InternalRaftRequest(body: body, header: header)
    try propose(request.encoded(), id: id, by: caller, isOwn: true, isRevocation: body.isRevocation, now: now)
  }

  private func send(_ data: Bytes) throws(RPCStatus) {
    do throws(RaftError) { try node.propose(data) } catch {
      counters.failedProposals += 1
      if error == .entryTooLarge { throw .requestTooLarge }
      throw node.lead == 0 ? .noLeader : .timeout
    }
  }

  // MARK: Without a leader

  /// Whether a proposal would reach a leader now. A leader without any link has most likely ended, and the proposal would be
  /// lost. After two election timeouts it is sent anyway: the leader may run, and be reachable without a stream.
  private func canReachLeader(now: Instant) -> Bool {
    // During a leadership transfer the leader refuses proposals.
    if node.lead == 0 || node.transferee != 0 { return false }
    // Until `leaderChanged` has run, the proposal would count as sent to the former leader, and fail.
    if leadership.leader != node.lead, leadership.leader != 0 { return false }
    if isLeader || isLinked(MemberID(node.lead)) { return true }
    guard let since = leadership.unlinkedSince else { return false }
    return now - since > options.electionTimeout * 2
  }

  /// Proposes the requests that waited for a leader, unless their callers have given up.
  func proposeHeld(now: Instant) {
    guard !waiters.held.isEmpty, canReachLeader(now: now) else { return }
    let (own, messages) = waiters.held.removeAll()
    for message in messages {
      do throws(RaftError) { try node.step(message) } catch {
        log(.debug, "a proposal of \(MemberID(message.from).hex) was refused: \(error)")
      }
    }
    for (id, data) in own where proposals.contains(id) {
      do throws(RPCStatus) { try send(data) } catch {
        if let waiting = proposals.remove(id) { output.failures.append((waiting.caller, error)) }
      }
    }
  }

  /// Fails proposals that were sent to the lost leader and will not be applied, sooner than etcd 3.4, where they take the whole
  /// request timeout. The next leader's first entry is applied, and with it everything that the lost leader wrote to the log.
  /// Without a next leader they fail after an election timeout.
  func newLeaderHasCommitted(now: Instant) {
    // A lost leader that still runs may forward them late. It is silent if the witness stands in for it.
    let mayPassOn =
      isLinked(MemberID(leadership.lostLeader)) && !node.reliesOnWitness
      && !node.isSilent(leadership.lostLeader)
    // After a leadership transfer it is known to run, and a slow commit must not fail the writes that it has held.
    let grace = node.transferTerm == node.term ? options.electionTimeout : options.heartbeatInterval
    proposals.hastenOrphans(to: mayPassOn ? now + grace : now)
    failOrphans(now: now)
  }

  private func failOrphans(now: Instant) {
    for waiting in proposals.removeOrphans(now: now) {
      output.failures.append((waiting.caller, .timeoutLeaderFailure))
    }
  }

  func failLateProposals(now: Instant) {
    if node.lead == 0 || isLeader || isLinked(MemberID(node.lead)) {
      leadership.unlinkedSince = nil
    } else if leadership.unlinkedSince == nil {
      leadership.unlinkedSince = now
    }
    failOrphans(now: now)
    for waiting in proposals.removeExpired(now: now) {
      // Clients take "no leader" to mean that the request was not executed, and send it again.
      let isUnsent: Bool = node.lead == 0 && waiters.held.contains(waiting.id)
      output.failures.append((waiting.caller, isUnsent ? .noLeader : .timeout))
    }
    waiters.held.drop(now: now, electionTimeout: options.electionTimeout) { proposals.contains($0) }
    waiters.decoded.dropFinished { proposals.contains($0) }
  }
}

extension InternalRaftRequest.Body {
  package var isRevocation: Bool { if case .leaseRevoke = self { true } else { false } }
}
