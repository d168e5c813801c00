extension Limits {
  /// Callers of Lock and Campaign.
  package enum Lock {
    /// Calls that wait for their lock or election, about a kilobyte each. Another one is refused.
    package static var waiters: Int { 100_000 }
    /// Keys kept in order of creation for contested prefixes, about 150 bytes each. A prefix that would exceed this is
    /// refused.
    package static var queuedKeys: Int { 500_000 }
    /// Keys of a contested prefix scanned per turn: a fraction of a millisecond.
    package static var keysPerTurn: Int { 1_024 }
    /// Keys of callers that gave up, whose deletion could not be proposed yet. Further ones stay until their lease
    /// expires.
    package static var pendingReleases: Int { 10_000 }
    /// Attempts to propose such a deletion, and the interval between them: as long as a lease of 60 seconds lives.
    package static var releaseAttempts: Int { 60 }
    package static var releaseRetryInterval: TimeSpan { .seconds(1) }
  }
}
