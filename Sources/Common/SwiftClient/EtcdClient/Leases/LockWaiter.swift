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
    try Task.checkCancellation()
    try session.lifetime.checkAlive()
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
    let start = ContinuousClock.now
    let candidacy = Candidacy(session, key: key, value: value, queue: queue)
    let result = await Result(awaiting: {
      try await session.lifetime.run {
        let (lock, isFirst) = try await awaitCreation(of: candidacy, since: start, atMost: limit)
        return try await supervise(
          {
            if !isFirst { try await awaitTurn(of: lock, since: start, atMost: limit) }
            try Task.checkCancellation()
            try session.lifetime.checkAlive()
            candidacy.hasWon.open()
            return try await body(lock)
          },
          by: {
            try await delay(for: ClientLimits.lockWatchDelay)
            try await awaitDeletion(of: key, createdAt: lock.revision, after: lock.revision)
            throw lost
          })
      }
    })
    let wasThere = await candidacy.withdraw()
    let value = try result.get()
    // The session may have ended, and revoked the key, after the body had finished.
    guard wasThere != false || !session.isAlive else { throw lost }
    return value
  }

  private var lost: EtcdError { .lockLost(key) }

  /// Even a limit of zero must allow the request that takes a free lock, so this waits for at least a fifth of the timeout.
  private func awaitCreation(
    of candidacy: Candidacy, since start: ContinuousClock.Instant, atMost limit: Duration?
  ) async throws -> Candidacy.Entry {
    let deadline = limit.map { start + min(max($0, etcd.timeout / 5), ClientLimits.longestWait) }
    if let entry = try await candidacy.entry(until: deadline) { return entry }
    try Task.checkCancellation()
    throw EtcdError(.lockBusy, "\"\(name)\" could not be requested in time, because the cluster is unavailable")
  }

  private func awaitTurn(of lock: Etcd.Lock, since start: ContinuousClock.Instant, atMost limit: Duration?)
    async throws
  {
    try await ClientThread.watches.run {
      guard let limit else { return try await awaitTurn(of: lock) }
      try await supervise(
        { try await awaitTurn(of: lock) },
        by: {
          try await delay(for: limit - (.now - start))
          throw EtcdError(.lockBusy, "\"\(name)\" is still held after \(limit)")
        })
    }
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
    var follower = try WatchFollower(etcd, .key(key), for: .lock, only: .deletions)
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
}
