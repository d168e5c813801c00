import Synchronization

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// The keys with which a session holds, or waits for, its locks.
///
/// A key that stays behind would block its lock for as long as the session lives. That can happen if a release fails, or if an interrupted
/// creation is applied after the release. Such a key is deleted repeatedly, and never used again, so that no late deletion can hit a
/// later holder.
final class LockKeys: Sendable {
  private struct State {
    var reserved: Set<Etcd.Bytes> = []
    /// The keys to delete, each until one deletion has succeeded after the given time.
    var leftovers: [Etcd.Bytes: ContinuousClock.Instant] = [:]
  }

  private let state: Mutex<State> = Mutex(State())
  private let signals: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
    AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))

  /// Returns `prefix` and the lease ID, as Go's client does. A suffix lets several tasks of one session compete for the same lock.
  func reserve(prefix: Data, lease: Etcd.LeaseID) -> Etcd.Bytes {
    state.withLock { state in
      var (key, number) = (Etcd.Bytes(prefix + "\(lease)".utf8), 1)
      while !state.reserved.insert(key).inserted {
        number += 1
        key = Etcd.Bytes(prefix + "\(lease)-\(number)".utf8)
      }
      return key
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
          let isDeleted = (try? await etcd.timeout(ClientLimits.cleanupTime).delete(key)) != nil
          if isDeleted, isLast { state.withLock { $0.leftovers[key] = nil } }
        }
        try await Task.sleep(for: backoff.next() * 4)
      }
    }
  }
}
