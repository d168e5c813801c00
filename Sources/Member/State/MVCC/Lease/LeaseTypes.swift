import EtcdBase

/// Why a lease request fails. The status table has the texts for clients.
package enum LeaseError: Error, Sendable, Equatable {
  case notFound
  case exists
  case ttlTooLarge
}

/// The state of a lease. Times in seconds, as clients see them.
package struct LeaseState: Sendable, Equatable {
  package var id: LeaseID
  package var grantedTTL: Int64
  /// Remaining time, rounded towards zero. Valid on the leader only.
  package var remaining: Int64
}

/// Settings of the lessor. The rule of `StateMachine.Options` holds for them.
package struct LessorOptions: Sendable {
  /// ceil(1.5 x election timeout) in seconds. A shorter TTL counts as this one.
  package var minimumTTL: Int64
  /// `--experimental-enable-lease-checkpoint`
  package var checkpoints: Bool
  /// `--experimental-enable-lease-checkpoint-persist`.
  package var persistsCheckpoints: Bool
  package var checkpointInterval: TimeSpan = Limits.Lease.checkpointInterval

  package init(minimumTTL: Int64 = 2, checkpoints: Bool = false, persistsCheckpoints: Bool = false) {
    self.minimumTTL = minimumTTL
    self.checkpoints = checkpoints
    self.persistsCheckpoints = persistsCheckpoints
  }
}

/// Counters for metrics.
package struct LeaseCounters: Sendable, Equatable {
  package var granted: UInt64 = 0
  package var revoked: UInt64 = 0
  package var renewed: UInt64 = 0
  package init() {}
}
