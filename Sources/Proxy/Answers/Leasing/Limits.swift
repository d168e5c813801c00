import EtcdBase

extension Limits {
  /// The gRPC proxy with `--leasing-prefix`.
  package enum Leasing {
    /// The proxy's keys outlive it by this long. As etcd 3.4: clientv3/concurrency/session.go, defaultSessionTTL.
    static var sessionSeconds: Int64 { 60 }
    /// The proxy stops serving its keys this long before its lease expires. Clocks differ, and a deposed leader may
    /// have renewed the lease for an election's time.
    static var sessionMargin: TimeSpan { .seconds(6) }
    /// Keys that a proxy owns, each watched at a member, and bytes of their pairs.
    package static var keys: Int { Aging.room(2, of: 8_192) }
    package static var bytes: Int { 64 * 1024 * 1024 }
    /// Operations, and comparisons, in one transaction. As etcd 3.4: `--max-txn-ops`.
    package static var txnOperations: Int { 128 }
    /// Leasing keys in one transaction. Each is an operation with another one inside.
    package static var keysPerTxn: Int { txnOperations - 1 }
    /// A key that another client wants to write is not owned again for this long. As etcd 3.4:
    /// clientv3/leasing/cache.go, revokeBackoff.
    package static var revokedKeyTime: TimeSpan { .seconds(2) }
    /// Such keys that are remembered. A further one may be owned again too soon.
    static var revokedKeys: Int { Aging.room(2, of: 65_536) }
    /// Writes that wait for the owners of keys. Another one is refused.
    static var waitingWrites: Int { 16 * 1024 }
    /// Time for a write. It is longer than the lease of an owner that died.
    static var writeTimeout: TimeSpan { .seconds(90) }
    /// Time for a call of the proxy's own.
    static var callTimeout: TimeSpan { .seconds(15) }
    /// Time to renew the proxy's lease. Several attempts must fit into the lease.
    static var renewTimeout: TimeSpan { .seconds(5) }
    /// Time to revoke the proxy's lease when it stops.
    static var revokeTimeout: TimeSpan { .seconds(1) }
    /// Wait before a failed call is repeated, and before a write checks whether an owner missed its request.
    static var retryInterval: TimeSpan { .seconds(1) }
    /// Wait between attempts of a write that lost a race, after the first few.
    static var conflictRetryInterval: TimeSpan { .milliseconds(20) }
  }
}
