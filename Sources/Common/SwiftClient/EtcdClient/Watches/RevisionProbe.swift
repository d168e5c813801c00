import SwiftProtobuf
import Synchronization

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// Finds the cluster's current revision with a linearizable read, which all watches of a client share.
final class RevisionProbe: Sendable {
  struct Reading: Equatable, Sendable {
    /// Unless it is stale, its revision includes every change that was acknowledged before `start`.
    let header: Etcdserverpb_ResponseHeader
    let start: ContinuousClock.Instant
  }

  private let latest: SharedValue<Reading> = SharedValue()
  private let search: Mutex<Job<Void>?> = Mutex(nil)

  /// Counts one key, which the user must be allowed to read. It is read as a range, because a leasing proxy would serve a single key with an
  /// old header.
  static func read(_ etcd: Etcd, key: Data) async throws -> Reading {
    let start = ContinuousClock.now
    let request = Etcdserverpb_RangeRequest.with {
      ($0.key, $0.rangeEnd, $0.countOnly) = (key, key + KeySpace.zero, true)
    }
    return try await etcd.caller.perform(RPCs.range, request, in: .watches, timeout: etcd.timeout) {
      responses in
      let header = try await responses.single().header
      // Other mirrors may still reach the cluster, so the next read fails over.
      if header.staleness != nil { etcd.caller.pool.leave(responses.stream.connection, after: .reply) }
      return Reading(header: header, start: start)
    }
  }

  /// Returns a reading that began at `earliest` or later.
  func reading(_ etcd: Etcd, key: Data, notBefore earliest: ContinuousClock.Instant) async throws -> Reading {
    let timeout = ClientLimits.backgroundTimeout
    while true {
      let reading = try await latest.value(until: .after(timeout)) {
        try await Self.read(etcd.timeout(timeout), key: key)
      }
      guard let reading else {
        throw EtcdError(.unavailable, "timed out while waiting for the cluster's revision")
      }
      if reading.start >= earliest { return reading }
      latest.replace(reading, with: nil)
    }
  }

  /// Looks in the background for an endpoint with current data, and moves the calls there. Until then they stay at the mirror, because stale
  /// data is better than waiting for other endpoints during an outage.
  func seekCurrentData(_ etcd: Etcd, key: Data, insteadOf stale: Connection) {
    search.withLock { search in
      guard search?.hasEnded != false else { return }
      search = Job(on: .watches) { [self] in
        if let reading = try? await reading(etcd, key: key, notBefore: .now), reading.header.staleness == nil {
          etcd.caller.pool.follow(.watches, awayFrom: stale, openedBefore: reading.start)
        }
        try await delay(for: ClientLimits.watchCheckInterval)
      }
    }
  }
}
