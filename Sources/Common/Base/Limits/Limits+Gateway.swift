extension Limits {
  /// The TCP gateway (`etcd gateway`).
  package enum Gateway {
    /// Time to connect to an endpoint, all its addresses together. grpc-go's clients wait longer, so the next endpoint
    /// is tried in time. 3.4 waits as long as the kernel does, two minutes.
    package static var dialTimeout: TimeSpan { .seconds(5) }
    /// Interval between checks of the endpoints while all are down. Otherwise `--retry-delay`.
    package static var outageCheckInterval: TimeSpan { .seconds(1) }
    /// Interval between probes of a witness. A restart is noticed at once, by the end of the probe's connection.
    package static var roleInterval: TimeSpan { .seconds(2) }
    /// The same for a voter, which may become unfit, for a learner, which may be promoted, and for an endpoint that refuses connections.
    package static var roleRetryInterval: TimeSpan { .milliseconds(250) }
    /// The backoff for an endpoint that rejects the probe ends here, since the member logs each rejection.
    package static var longestRoleInterval: TimeSpan { .seconds(300) }
    /// Time for one probe. The gateway waits this long at most before it listens.
    package static var roleTimeout: TimeSpan { .seconds(2) }
  }
}
