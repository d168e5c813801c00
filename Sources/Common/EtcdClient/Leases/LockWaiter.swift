#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// One attempt to hold a lock or to lead an election.
///
/// The protocol is that of Go's `clientv3/concurrency`, which `etcdctl lock` and `etcdctl elect` use. Every waiter creates a key with its
/// lease under `NAME/`. The key with the lowest create revision holds the lock, and each of the others waits for the deletion of the key
/// before it.
struct LockWaiter: Sendable {
  private let session: Etcd.Session
  private let name: Etcd.Bytes
  private let key: Etcd.Bytes
  private let queue: Etcd.KeyRange
  private var etcd: Etcd { session.etcd }

  init(_ session: Etcd.Session, name: Etcd.Bytes) throws {
    try session.checkAlive()
    self.session = session
    self.name = name
    queue = try Self.queue(of: name)
    key = session.lockKeys.reserve(prefix: queue.start.data, lease: session.lease)
  }

  static func queue(of name: Etcd.Bytes) throws -> Etcd.KeyRange {
    guard !name.data.isEmpty else {
      throw EtcdError(.invalidArgument, "the name of a lock or an election must not be empty")
    }
    return .prefix(name.data + "/".utf8)
  }

  static var first: Etcd.ReadOptions { Etcd.ReadOptions(limit: 1, sortedBy: .createRevision) }

  func run<Value: Sendable>(
    value: Etcd.Bytes, waitingAtMost limit: Duration?,
    _ body: @escaping @Sendable (Etcd.Lock) async throws -> Value
  )
    async throws -> Value
  {
    var mayReappear = false
    let result = await Result(awaiting: {
      let (lock, isFirst) = try await enqueue(value, mayReappear: &mayReappear)
      return try await supervise(
        {
          if !isFirst { try await awaitTurn(of: lock, atMost: limit) }
          try session.checkAlive()
          return try await body(lock)
        },
        by: {
          try await awaitDeletion(of: key, createdAt: lock.revision, after: lock.revision)
          throw lost
        })
    })
    let wasThere = await uncancelled { [mayReappear] in await leave(mayReappear: mayReappear) }
    let value = try result.get()
    guard wasThere != false else { throw lost }
    try session.checkAlive()
    return value
  }

  private var lost: EtcdError {
    EtcdError(.lockLost, "the key \"\(key)\" was deleted, or its lease was revoked")
  }

  /// Retries for as long as the session lives. Only the first attempt that is applied creates the key.
  private func enqueue(_ value: Etcd.Bytes, mayReappear: inout Bool) async throws -> (Etcd.Lock, isFirst: Bool)
  {
    let reads: [Etcd.Operation] = [.get(key), .read(queue, options: Self.first)]
    let entries = try await etcd.persistently {
      do {
        return try await etcd.transaction(
          if: [.missing(key)], then: [.put(key, value, lease: session.lease)] + reads, else: reads
        ).entries
      } catch let error as EtcdError {
        guard error.code == .outcomeUnknown else { throw error }
        mayReappear = true
        throw EtcdError(.unavailable, error.message)
      } catch {
        mayReappear = true
        throw error
      }
    }
    guard entries.count == 2 else { throw lost }
    return (
      Etcd.Lock(key: key, revision: entries[0].createRevision, keySpace: etcd.keySpace), entries[1].key == key
    )
  }

  private func awaitTurn(of lock: Etcd.Lock, atMost limit: Duration?) async throws {
    guard let limit else { return try await awaitTurn(of: lock) }
    try await supervise(
      { try await awaitTurn(of: lock) },
      by: {
        try await Task.sleep(for: min(limit, ClientLimits.longestWait))
        throw EtcdError(.lockBusy, "\"\(name)\" is still held after \(limit)")
      })
  }

  private func awaitTurn(of lock: Etcd.Lock) async throws {
    let previous = Etcd.ReadOptions(
      limit: 1, sortedBy: .createRevision, descending: true, createRevisions: 0...max(1, lock.revision - 1))
    while true {
      let result = try await etcd.persistently {
        try await etcd.freshTransaction(if: [lock.isHeld], then: [.read(queue, options: previous)])
      }
      guard result.succeeded else { throw lost }
      guard let predecessor = result.entries.first else { return }
      try await awaitDeletion(
        of: predecessor.key, createdAt: predecessor.createRevision, after: result.revision)
    }
  }

  private func awaitDeletion(of key: Etcd.Bytes, createdAt created: Int64, after revision: Int64) async throws {
    var follower = try WatchFollower(etcd, .key(key), only: .deletions)
    follower.start = .after(revision)
    while true {
      do { return try await follower.run { _ in false } } catch let error as EtcdError
        where [.compacted, .historyChanged].contains(error.code)
      {
        let result = try await etcd.persistently {
          try await etcd.freshTransaction(if: [.createRevision(key) == created], then: [.get(key)])
        }
        guard result.succeeded else { return }
        follower.start = .after(result.revision)
      }
    }
  }

  /// Returns whether the key still existed; nil if that is unknown.
  private func leave(mayReappear: Bool) async -> Bool? {
    guard session.isAlive else { return nil }
    let deletion = try? await etcd.timeout(min(etcd.timeout, ClientLimits.cleanupTime)).delete(key)
    if deletion != nil, !mayReappear {
      session.lockKeys.release(key)
    } else {
      session.lockKeys.abandon(key, mayReappear: mayReappear)
    }
    return deletion.map { $0.count > 0 }
  }
}
