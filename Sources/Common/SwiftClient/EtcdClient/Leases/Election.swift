extension Etcd {
  /// The leadership of an election, which this process holds.
  public struct Leadership: Sendable {
    /// The underlying lock, with the fencing token and the condition for transactions.
    public let lock: Lock
    let etcd: Etcd

    /// Changes the value that observers see, without a new election.
    public func proclaim(_ value: some BytesConvertible) async throws {
      guard try await etcd.transaction(if: [lock.isHeld], then: [.setValue(of: lock.key, to: value)]).succeeded
      else {
        throw EtcdError(.lockLost, "\"\(lock.key)\" is no longer the leader")
      }
    }
  }

  /// Returns the entry of an election's leader, or nil if there is no candidate.
  public func leader(of election: some BytesConvertible) async throws -> KeyValue? {
    try await read(LockWaiter.queue(of: election.etcdBytes), options: LockWaiter.first).entries.first
  }

  /// Returns the current leader of an election, and then each new leader or value. An element is nil while there is no candidate.
  ///
  /// A slow consumer skips to the newest leader.
  public func observeLeader(of election: some BytesConvertible) -> some AsyncSequence<KeyValue?, any Error>
    & Sendable
  {
    Feed<KeyValue?> { send in
      let view = try await View(self, range: LockWaiter.queue(of: election.etcdBytes))
      try await supervise(
        {
          var last: KeyValue??
          for await snapshot in view.updates {
            let leader = snapshot.entries.values.min { $0.createRevision < $1.createRevision }
            if last != .some(leader) { await send([leader]) }
            last = .some(leader)
          }
        }, by: view.run)
    }
  }
}

extension Etcd.Session {
  /// Campaigns in an election, runs `body` once this process leads, and resigns afterwards.
  ///
  /// The election is compatible with `etcdctl elect` and Go's `concurrency.Election`. If the leader's key is deleted, `body` is cancelled
  /// and this method throws ``EtcdError/Code/lockLost``. If the session ends, the same happens with ``EtcdError/Code/sessionExpired``.
  ///
  /// - Parameters:
  ///   - election: The name of the election.
  ///   - value: What observers see while this process leads, such as its address.
  ///   - body: The leader's work. It must stop when it is cancelled.
  /// - Returns: The result of `body`.
  @discardableResult
  public func withLeadership<Value: Sendable>(
    of election: some Etcd.BytesConvertible, value: some Etcd.BytesConvertible,
    _ body: @escaping @Sendable (Etcd.Leadership) async throws -> Value
  ) async throws -> Value {
    try await LockWaiter(self, name: election.etcdBytes).run(value: value.etcdBytes, waitingAtMost: nil) {
      [etcd] in
      try await body(Etcd.Leadership(lock: $0, etcd: etcd))
    }
  }
}
