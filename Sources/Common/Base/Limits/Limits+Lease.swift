extension Limits {
  /// Leases.
  package enum Lease {
    /// Leases sorted on the loop for a list. Longer lists are sorted on a thread.
    package static let listedLeases = 5_000
    /// Batches of renewals that wait for the leader. With two, one lost reply does not hold up all renewals.
    package static let batchesUnderWay: Int = 2
    /// Memory of a renewal that waits for the leader. It counts for the client's connection.
    package static let waitingRenewalBytes: Int = 112
    /// Expired leases revoked per second. As etcd 3.4: lease/lessor.go, leaseRevokeRate.
    package static let revokesPerSecond = 1_000
    /// Revocations proposed and not applied yet. As etcd 3.4: etcdserver/server.go, maxPendingRevokes.
    package static let pendingRevokes = 16
    /// An expired lease that still exists after this time is revoked again. As etcd 3.4: lease/lessor.go.
    package static let revokeRetryInterval = TimeSpan.seconds(3)
    /// Interval between checkpoints of a long lease. As etcd 3.4: lease/lessor.go.
    package static let checkpointInterval = TimeSpan.seconds(300)
    /// Checkpoints in one log entry. As etcd 3.4: lease/lessor.go.
    package static let checkpointsPerEntry = 1_000
  }
}
