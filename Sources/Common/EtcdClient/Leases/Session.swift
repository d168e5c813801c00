import CoreMetrics
import Logging
import Synchronization

extension Etcd {
  /// A lease that is renewed for as long as the body of ``Etcd/withSession(ttl:_:)`` runs. Its keys and locks end with it.
  public final class Session: Sendable {
    private struct State {
      /// The server counts a TTL from when it receives a request, and this counts a share of it from before the request was sent. So the
      /// session always ends first.
      var expiry: ContinuousClock.Instant
      var hasEnded: Bool = false
      var lastError: String?
    }

    /// The session's lease, for example for a put in a transaction.
    public let lease: LeaseID
    let etcd: Etcd
    let lockKeys: LockKeys = LockKeys()
    private let state: Mutex<State>

    fileprivate init(_ etcd: Etcd, _ lease: Lease, requestedAt start: ContinuousClock.Instant) {
      self.etcd = etcd
      self.lease = lease.id
      state = Mutex(State(expiry: Self.expiry(of: lease.grantedTTL, from: start)))
    }

    /// Whether the lease cannot have expired yet. Unlike cancellation, this is also accurate right after the process was paused.
    public var isAlive: Bool { state.withLock { !$0.hasEnded && .now < $0.expiry } }

    /// Sets a key that is deleted when the session ends.
    @discardableResult
    public func put(_ key: some BytesConvertible, _ value: some BytesConvertible) async throws -> WriteResult {
      try checkAlive()
      return try await etcd.put(key, value, lease: lease)
    }

    /// Sets a key to the JSON encoding of `value`. The key is deleted when the session ends.
    @discardableResult
    public func put(_ key: some BytesConvertible, json value: some Encodable) async throws -> WriteResult {
      try await put(key, Bytes(json: value))
    }

    func checkAlive() throws {
      guard !isAlive else { return }
      let (hasEnded, lastError) = state.withLock { ($0.hasEnded, $0.lastError) }
      let reason = hasEnded ? "has ended" : "was not renewed in time" + (lastError.map { ": " + $0 } ?? "")
      throw EtcdError(.sessionExpired, "the session of lease \(lease) \(reason)")
    }

    fileprivate func end() { state.withLock { $0.hasEnded = true } }

    private static func expiry(of ttl: Duration, from start: ContinuousClock.Instant) -> ContinuousClock.Instant
    {
      start + min(ttl, ClientLimits.longestWait) * ClientLimits.usableShareOfTTL
    }

    /// This is separate from `keepRenewing`, so that a slow call cannot delay the end.
    fileprivate func awaitExpiry() async throws {
      while true {
        try await Task.sleep(until: state.withLock { $0.expiry }, tolerance: .zero)
        try checkAlive()
      }
    }

    fileprivate func keepRenewing() async throws {
      while true {
        // The first renewal is due after a third of the TTL, which leaves time to try other endpoints.
        try await Task.sleep(for: state.withLock { $0.expiry - .now } / 3)
        let start = ContinuousClock.now
        let ttl = try await renew()
        state.withLock { state in
          // A session that has been seen to be dead must not come back.
          if .now < state.expiry { state.expiry = max(state.expiry, Self.expiry(of: ttl, from: start)) }
          state.lastError = nil
        }
      }
    }

    private func renew() async throws -> Duration {
      var backoff = Backoff()
      while true {
        try checkAlive()
        // The call ends a little before the session, so that its error can explain the end.
        do {
          return try await etcd.timeout(state.withLock { $0.expiry - .now } * 0.9).leases.renew(lease)
        } catch let error as EtcdError {
          if error.code == .leaseNotFound { throw EtcdError(.sessionExpired, error.message) }
          if error.code == .closed { throw error }
          state.withLock { $0.lastError = $0.lastError ?? error.message }
          etcd.caller.logger.warning(
            "etcd lease could not be renewed", metadata: ["lease": "\(lease)", "error": "\(error)"])
          try await Task.sleep(for: backoff.next())
        }
      }
    }
  }

  /// Grants a lease, renews it while `body` runs, and revokes it afterwards.
  ///
  /// If the lease cannot be renewed, `body` is cancelled *before* the cluster can expire it, after nine tenths of the TTL at the latest.
  /// This method then throws ``EtcdError/Code/sessionExpired``, whatever `body` returns. A lease that somebody else revokes is
  /// noticed at the next renewal, or at once by a lock. If the task is cancelled during the grant, the unused lease is left to expire.
  ///
  /// - Parameters:
  ///   - ttl: How long the session's keys outlive a crash of this process. The session survives outages of about half that time.
  ///   - body: The work that depends on the lease. It must stop when it is cancelled.
  /// - Returns: The result of `body`.
  @discardableResult
  public func withSession<Value: Sendable>(
    ttl: Duration = .seconds(10), _ body: @escaping @Sendable (Session) async throws -> Value
  )
    async throws -> Value
  {
    let session = try await openSession(ttl: ttl)
    let result = await Result(awaiting: {
      try await supervise(
        {
          let value = try await body(session)
          try session.checkAlive()
          return value
        }, by: session.awaitExpiry, session.keepRenewing, { try await session.lockKeys.deleteLeftovers(self) })
    })
    // Revoking is worth the full timeout only while it frees keys and locks early.
    let cleanup = min(timeout, session.isAlive ? ttl : ClientLimits.cleanupTime)
    session.end()
    if case .failure(EtcdError.Code.sessionExpired) = result {
      Counter(label: "etcd_client_sessions_expired_total").increment()
    }
    // If this fails, the lease expires by itself.
    await uncancelled {
      try? await timeout(cleanup).leases.revoke(session.lease)
    }
    return try result.get()
  }

  private func openSession(ttl: Duration) async throws -> Session {
    var start = ContinuousClock.now
    let lease = try await leases.grant(ttl: ttl)
    // After a failover during the grant, too little of the TTL might be left.
    guard .now - start > lease.grantedTTL / 4 else { return Session(self, lease, requestedAt: start) }
    start = .now
    let renewed = try await leases.renew(lease.id)
    return Session(
      self, Lease(id: lease.id, grantedTTL: renewed, remainingTTL: renewed, keys: []), requestedAt: start)
  }
}
