import NIOCore

extension Etcd {
  /// Replaces the value of a key with one that is computed from its current entry, without losing a concurrent change.
  ///
  /// If another client changes the key first, `change` is called again with the new entry, until the timeout. The key keeps its lease.
  /// The change is applied at most once. After an interrupted write, this method finds out what happened where it can, and throws
  /// ``EtcdError/Code/outcomeUnknown`` otherwise.
  ///
  /// - Parameters:
  ///   - key: The key to change.
  ///   - isolation: The actor on which `change` runs.
  ///   - change: Receives the current entry, or nil if there is none, and returns the new value. It must have no side effects.
  /// - Returns: The value that was written.
  @discardableResult
  public func update<Value: BytesConvertible>(
    _ key: some BytesConvertible, isolation: isolated (any Actor)? = #isolation,
    _ change: (KeyValue?) async throws -> Value
  ) async throws -> Value {
    var contention = try Contention(self, key: key.etcdBytes)
    defer { contention.turn.end() }
    var current = try await contention.firstEntry()
    while true {
      let limit = contention.limitTurn()
      let value = try await change(current)
      try contention.checkTime()
      let start = ContinuousClock.now
      let result = try await swap(key.etcdBytes, from: current, to: value.etcdBytes, until: contention.deadline)
      limit.cancel()
      if result.succeeded { return value }
      current = try await contention.entry(afterConflictWith: result.entries.first, roundTrip: .now - start)
    }
  }

  /// Changes a JSON value as ``update(_:isolation:_:)`` does.
  ///
  /// - Parameters:
  ///   - key: The key to change.
  ///   - initial: The value that `change` receives if the key does not exist.
  ///   - isolation: The actor on which `change` runs.
  ///   - change: Modifies the value. It may be called several times, and must have no side effects.
  /// - Returns: The value that was written.
  @discardableResult
  public func update<Value: Codable>(
    _ key: some BytesConvertible, default initial: Value, isolation: isolated (any Actor)? = #isolation,
    _ change: (inout Value) async throws -> Void
  ) async throws -> Value {
    var value = initial
    try await update(key) { entry in
      value = try entry?.decode() ?? initial
      try await change(&value)
      return try Bytes(json: value)
    }
    return value
  }

  /// A compare-and-swap. It returns an unsuccessful result only if the value has certainly not been written.
  private func swap(_ key: Bytes, from old: KeyValue?, to value: Bytes, until deadline: ContinuousClock.Instant)
    async throws
    -> TransactionResult
  {
    func attempt() async throws -> TransactionResult {
      try await timeout(deadline - .now).transaction(
        if: [.modRevision(key) == old?.modRevision ?? 0], then: [.put(key, value, lease: old?.lease)],
        else: [.get(key)])
    }
    let doubt: EtcdError
    do { return try await attempt() } catch let error as EtcdError where error.code == .outcomeUnknown {
      doubt = error
    }
    // Of two attempts with the same comparison, at most one can succeed, because a key's mod revision only increases. That does not hold
    // for a missing key, which may be created and deleted again, so a creation is not retried.
    guard let old else { throw doubt }
    var backoff = Backoff()
    while .now < deadline {
      guard let result = try? await attempt() else {
        try await delay(for: min(backoff.next(), deadline - .now))
        continue
      }
      if result.succeeded { return result }
      // If the only change since then has another value, it was not this one. The same value could have come from another client.
      guard let new = result.entries.first, new.createRevision == old.createRevision,
        new.version - 1 == old.version, new.value != value
      else { break }
      return result
    }
    throw doubt
  }
}
