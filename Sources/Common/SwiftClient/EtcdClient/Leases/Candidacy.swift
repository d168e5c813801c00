/// The key with which one waiter takes part in a lock or an election, from its creation to its deletion.
///
/// Both requests continue in the background if the waiter is cancelled or gives up. Their outcome is then usually known, so one deletion is
/// enough. Otherwise `LockKeys` takes over.
struct Candidacy: Sendable {
  typealias Entry = (lock: Etcd.Lock, isFirst: Bool)

  /// The waiter opens it when it holds the lock.
  let hasWon: Latch = Latch()
  private let session: Etcd.Session
  private let key: Etcd.Bytes
  private let hasWithdrawn: Latch = Latch()
  /// Open if an attempt to create the key may still be applied.
  private let mayReappear: Latch = Latch()
  private let creation: Job<Entry>

  /// Retries until the withdrawal. Only the first attempt that is applied creates the key.
  init(_ session: Etcd.Session, key: Etcd.Bytes, value: Etcd.Bytes, queue: Etcd.KeyRange) {
    self.session = session
    self.key = key
    let (etcd, reads): (Etcd, [Etcd.Operation]) = (
      session.etcd, [.get(key), .read(queue, options: LockWaiter.first)]
    )
    creation = Job(on: etcd.thread) { [hasWithdrawn, mayReappear] in
      let entries = try await etcd.persistently {
        if hasWithdrawn.isOpen { throw CancellationError() }
        do {
          return try await etcd.transaction(
            if: [.missing(key)], then: [.put(key, value, lease: session.lease)] + reads, else: reads
          ).entries
        } catch let error as EtcdError where error.code == .outcomeUnknown {
          mayReappear.open()
          throw EtcdError(.unavailable, error.message)
        }
      }
      guard entries.count == 2 else { throw EtcdError.lockLost(key) }
      return (
        Etcd.Lock(key: key, revision: entries[0].createRevision, keySpace: etcd.keySpace), entries[1].key == key
      )
    }
  }

  /// Nil if the deadline passes or the task is cancelled before the key is created.
  func entry(until deadline: ContinuousClock.Instant?) async throws -> Entry? {
    try await creation.result(until: deadline)?.get()
  }

  /// Returns whether the key still existed; nil if that is not known in time.
  func withdraw() async -> Bool? {
    hasWithdrawn.open()
    // The lease of a session that has ended lasts until its slowest holder has stopped, so the key is deleted then too.
    guard .now < session.lifetime.expiry else {
      creation.cancel()
      return nil
    }
    let deletion = Job(on: session.etcd.thread) { await deleteKey() }
    let deadline: ContinuousClock.Instant? = hasWon.isOpen ? nil : .after(ClientLimits.withdrawalTime)
    return await uncancelled { try? await deletion.result(until: deadline)?.get() }
  }

  private func deleteKey() async -> Bool? {
    // A request can be applied while its response is stuck, and the key would block the lock until the timeout.
    guard let created = await creation.result(until: .after(ClientLimits.cleanupTime)) else {
      creation.cancel()
      session.lockKeys.abandon(key, mayReappear: true)
      return nil
    }
    if case .failure(EtcdError.Code.permissionDenied) = created, !mayReappear.isOpen {
      session.lockKeys.release(key)
      return false
    }
    // After another error, such as `noSpace`, the key may exist.
    let deletion = try? await session.etcd.timeout(min(session.etcd.timeout, ClientLimits.cleanupTime)).delete(
      key)
    if deletion != nil, !mayReappear.isOpen {
      session.lockKeys.release(key)
    } else {
      session.lockKeys.abandon(key, mayReappear: mayReappear.isOpen)
    }
    return deletion.map { $0.count > 0 }
  }
}

extension EtcdError {
  static func lockLost(_ key: Etcd.Bytes) -> EtcdError {
    EtcdError(.lockLost, "the key \"\(key)\" was deleted, or its lease was revoked")
  }
}
