import Synchronization

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// The keys with which a session holds, or waits for, its locks.
///
/// A key that stays behind would block its lock for as long as the session lives. That can happen if a release fails, or if an interrupted
/// creation is applied after the release. Such a key is deleted whenever a read finds it, and never used again, so that no late deletion can hit a
/// later holder.
final class LockKeys: Sendable {
  private struct State {
    /// The keys without a suffix that must not be used now.
    var reserved: Set<Etcd.Bytes> = []
    var lastSuffix: Int = 1
    /// The keys to delete, each until it is absent after the given time.
    var leftovers: [Etcd.Bytes: ContinuousClock.Instant] = [:]
  }

  private let state: Mutex<State> = Mutex(State())
  private let signals: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
    AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))

  /// Returns `prefix` and the lease ID, as Go's client does. A suffix lets several tasks of one session compete for the same lock.
  func reserve(prefix: Data, lease: Etcd.LeaseID) -> Etcd.Bytes {
    state.withLock { state in
      let key = Etcd.Bytes(prefix + "\(lease)".utf8)
      if state.reserved.insert(key).inserted { return key }
      state.lastSuffix += 1
      return Etcd.Bytes(key.data + "-\(state.lastSuffix)".utf8)
    }
  }

  /// For a key that has certainly been deleted, with no request for it in flight.
  func release(_ key: Etcd.Bytes) { state.withLock { _ = $0.reserved.remove(key) } }

  func abandon(_ key: Etcd.Bytes, mayReappear: Bool) {
    state.withLock { $0.leftovers[key] = .now + (mayReappear ? ClientLimits.lateWriteTime : .zero) }
    signals.continuation.yield()
  }

  /// Runs until the task is cancelled.
  func deleteLeftovers(_ etcd: Etcd) async throws {
    for await _ in signals.stream {
      var backoff = Backoff()
      while case let leftovers = state.withLock({ $0.leftovers }), !leftovers.isEmpty {
        for (key, end) in leftovers {
          let isLast = .now >= end
          let isDeleted = (try? await Self.deleteIfPresent(key, etcd)) != nil
          if isDeleted, isLast { state.withLock { $0.leftovers[key] = nil } }
        }
        try await delay(for: backoff.next() * 4)
      }
    }
  }

  /// Deleting a missing key would still add an entry to the cluster's log.
  private static func deleteIfPresent(_ key: Etcd.Bytes, _ etcd: Etcd) async throws {
    guard try await !etcd.freshTransaction(then: [.get(key)]).entries.isEmpty else { return }
    try await etcd.timeout(ClientLimits.cleanupTime).delete(key)
  }
}
