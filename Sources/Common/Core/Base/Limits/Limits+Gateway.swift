extension Limits {
  /// The TCP gateway (`etcd gateway`).
  package enum Gateway {
    /// Time to connect to an endpoint, all its addresses together. grpc-go's clients wait longer, so the next endpoint
    /// is tried in time. 3.4 waits as long as the kernel does, two minutes.
    package static var dialTimeout: TimeSpan { .seconds(5) }
    /// The longest pause between probes of a failed endpoint while all are down, and without `--retry-delay`.
    package static var outageCheckInterval: TimeSpan { .seconds(1) }
    /// The gateway waits this long at most for its first probes before it listens.
    package static var startTime: TimeSpan { .seconds(2) }
  }
}
