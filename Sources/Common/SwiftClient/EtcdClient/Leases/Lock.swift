extension Etcd {
  /// A lock that this process holds.
  public struct Lock: Sendable {
    /// The key that represents this holder.
    public let key: Bytes
    /// A fencing token: every later holder of the lock has a higher one.
    public let revision: Int64
    let keySpace: KeySpace

    /// A condition for transactions that must take effect only while the lock is held.
    public var isHeld: Condition {
      var condition: Condition = .createRevision(key) == revision
      condition.fixedKeySpace = keySpace
      return condition
    }
  }
}

extension Etcd.Lock {
  /// Creates the description of a lock, for example in a test double. This does not take the lock.
  public init(key: some Etcd.BytesConvertible, revision: Int64) {
    self.init(key: key.etcdBytes, revision: revision, keySpace: KeySpace())
  }
}

extension Etcd.Session {
  /// Waits for a lock, runs `body`, and releases the lock.
  ///
  /// Waiters are served in the order of their arrival, including `etcdctl lock` and Go's `concurrency.Mutex`. The lock is not reentrant.
  /// If its key is deleted, `body` is cancelled and this method throws ``EtcdError/Code/lockLost``. If the session ends, the same
  /// happens with ``EtcdError/Code/sessionExpired``, whichever task has called this method.
  ///
  /// - Parameters:
  ///   - name: The name of the lock. All keys under `name/` take part in it, so lock names must not be nested.
  ///   - limit: How long to wait before throwing ``EtcdError/Code/lockBusy``. By default, there is no limit. The first request gets at
  ///     least a fifth of the client's timeout, so that a limit of zero can take a free lock.
  ///   - body: The work to do under the lock. It must stop when it is cancelled.
  /// - Returns: The result of `body`.
  @discardableResult
  public func withLock<Value: Sendable>(
    _ name: some Etcd.BytesConvertible, waitingAtMost limit: Duration? = nil,
    _ body: @escaping @Sendable (Etcd.Lock) async throws -> Value
  ) async throws -> Value {
    try await LockWaiter(self, name: name.etcdBytes).run(value: "", waitingAtMost: limit, body)
  }
}
