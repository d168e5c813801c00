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

extension Etcd.Session {
  /// Waits for a lock, runs `body`, and releases the lock.
  ///
  /// Waiters are served in the order of their arrival, including `etcdctl lock` and Go's `concurrency.Mutex`. The lock is not reentrant.
  /// If its key is deleted, `body` is cancelled and this method throws ``EtcdError/Code/lockLost``.
  ///
  /// - Parameters:
  ///   - name: The name of the lock. All keys under `name/` take part in it, so lock names must not be nested.
  ///   - limit: How long to wait for other holders before throwing ``EtcdError/Code/lockBusy``. By default, there is no limit.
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
