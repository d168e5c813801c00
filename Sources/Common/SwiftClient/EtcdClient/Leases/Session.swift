import CoreMetrics
import Logging

extension Etcd {
  /// A lease that is renewed for as long as the body of ``Etcd/withSession(ttl:_:)`` runs. Its keys and locks end with it.
  public final class Session: Sendable {
    /// The session's lease, for example for a put in a transaction.
    public let lease: LeaseID
    let etcd: Etcd
    let lockKeys: LockKeys = LockKeys()
    let lifetime: SessionLifetime

    private init(_ etcd: Etcd, _ lease: LeaseID, ttl: Duration, requestedAt start: ContinuousClock.Instant) {
      self.etcd = etcd
      self.lease = lease
      lifetime = SessionLifetime(lease, ttl: ttl, requestedAt: start)
    }

    /// Whether the lease cannot have expired yet. Unlike cancellation, this is also accurate right after the process was paused.
    public var isAlive: Bool { lifetime.isAlive }

    /// Sets a key that is deleted when the session ends.
    @discardableResult
    public func put(_ key: some BytesConvertible, _ value: some BytesConvertible) async throws -> WriteResult {
      try lifetime.checkAlive()
      return try await etcd.put(key, value, lease: lease)
    }

    /// Sets a key to the JSON encoding of `value`. The key is deleted when the session ends.
    @discardableResult
    public func put(_ key: some BytesConvertible, json value: some Encodable) async throws -> WriteResult {
      try await put(key, Bytes(json: value))
    }

    /// Returns a new session and its background work. That is not cancelled with the caller, because the lease must outlast a body that is
    /// still stopping.
    fileprivate static func open(_ etcd: Etcd, ttl: Duration) async throws -> (Session, [Job<Void>]) {
      let leases = etcd.using(.sessions).leases
      var start = ContinuousClock.now
      let lease = try await leases.grant(ttl: ttl)
      var ttl = lease.grantedTTL
      // After a failover during the grant, too little of the TTL might be left.
      if .now - start > ttl / 4 {
        start = .now
        ttl = try await leases.renew(lease.id)
      }
      let session = Session(etcd, lease.id, ttl: ttl, requestedAt: start)
      let jobs = [
        Job(on: .deadlines, session.lifetime.endAtExpiry),
        Job(on: .sessions) { try await untraced(session.keepRenewing) },
        Job(on: etcd.thread) { try await untraced { try await session.lockKeys.deleteLeftovers(etcd) } },
      ]
      return (session, jobs)
    }

    /// Ending the lease frees its locks, so the renewals continue until their holders have stopped. The caller does not wait for that
    /// indefinitely, because a holder may be waiting for the caller. If the revocation fails, the lease expires by itself.
    fileprivate func close(ttl: Duration, stopping jobs: [Job<Void>]) async {
      // Revoking is worth the full timeout only while it frees keys and locks early.
      let time = min(etcd.timeout, isAlive ? ttl : ClientLimits.cleanupTime)
      lifetime.end()
      let revocation = Job(on: .sessions) { [self] in
        await lifetime.idle.wait()
        for job in jobs { job.cancel() }
        try await etcd.using(.sessions).timeout(time).leases.revoke(lease)
      }
      await uncancelled { [self] in
        if await lifetime.idle.wait(until: .after(time)) { await revocation.result() }
      }
    }

    private func keepRenewing() async throws {
      do {
        while true {
          // The first renewal is due after a third of the TTL, which leaves time to try other endpoints.
          await etcd.caller.pool.closing.wait(until: .after((lifetime.expiry - .now) / 3))
          try await renew()
        }
      } catch let error as EtcdError { lifetime.end(because: error) }
    }

    private func renew() async throws {
      var backoff = Backoff()
      while true {
        let start = ContinuousClock.now
        if start >= lifetime.expiry { try lifetime.checkAlive() }
        // The call ends a little before the session, so that its error can explain the end.
        let timeout = min((lifetime.expiry - start) * 0.9, max(etcd.timeout, ClientLimits.backgroundTimeout))
        do {
          let ttl = try await etcd.using(.sessions).timeout(timeout).leases.renew(lease)
          return lifetime.extend(by: ttl, requestedAt: start)
        } catch let error as EtcdError {
          if error.code == .leaseNotFound { throw EtcdError(.sessionExpired, error.message) }
          if error.code == .closed { throw error }
          lifetime.noteRenewalFailure(error)
          etcd.caller.logger.warning(
            "etcd lease could not be renewed", metadata: ["lease": "\(lease)", "error": "\(error)"])
          try await delay(for: backoff.next())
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
  /// Other tasks may use the session too. When it ends for any reason, the bodies of their locks and elections are cancelled.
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
    let (session, jobs) = try await ClientThread.sessions.run { try await Session.open(self, ttl: ttl) }
    let result = await Result(awaiting: { try await session.lifetime.run { try await body(session) } })
    if case .failure(EtcdError.Code.sessionExpired) = result {
      Counter(label: "etcd_client_sessions_expired_total").increment()
    }
    await session.close(ttl: ttl, stopping: jobs)
    return try result.get()
  }
}
