extension Limits {
  /// Leases.
  package enum Lease {
    /// Leases sorted on the loop for a list. Longer lists are sorted on a thread.
    package static var listedLeases: Int { 5_000 }
    /// Batches of renewals that wait for the leader. With two, one lost reply does not hold up all renewals.
    package static var batchesUnderWay: Int { 2 }
    /// Memory of a renewal that waits for the leader. It counts for the client's connection.
    package static var waitingRenewalBytes: Int { 112 }
    /// Cost of the revocations that are proposed and not applied yet: 1 for each key, and `revokeCost` for each lease. Other
    /// writes wait behind them. One lease may cost more.
    package static var pendingRevokeCost: Int { 4_096 }
    package static var revokeCost: Int { 16 }
    /// Deadlines checked in one turn, or set by a new leader. Most that are checked belong to leases that were renewed since.
    package static var deadlinesPerTurn: Int { 2_048 }
    /// An expired lease that still exists after this time is revoked again. As etcd 3.4: lease/lessor.go.
    package static var revokeRetryInterval: TimeSpan { .seconds(3) }
    /// Interval between checkpoints of a long lease. As etcd 3.4: lease/lessor.go.
    package static var checkpointInterval: TimeSpan { .seconds(300) }
    /// Checkpoints in one log entry. As etcd 3.4: lease/lessor.go.
    package static var checkpointsPerEntry: Int { 1_000 }
  }
}
