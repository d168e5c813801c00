extension Limits {
  /// Connecting to a name that has several addresses.
  package enum Dial {
    /// The head start of an address before the next one is tried beside it. As RFC 8305, section 5.
    package static var attemptDelay: TimeSpan { .milliseconds(250) }
    /// Concurrent attempts for one connection. Each needs a descriptor.
    package static var parallelAttempts: Int { 16 }
    /// While some attempts hang, a failed address is retried this often, because its member may be restarting.
    package static var retryInterval: TimeSpan { .seconds(1) }
    /// How long a failed address is tried after the others. It exceeds every backoff, so that a retry starts at another address.
    package static var avoidanceTime: TimeSpan { .seconds(600) }
    /// A client does not give up its connection for an address that has failed within this time. This paces reconnections while no
    /// member can serve.
    package static var revisitTime: TimeSpan { .seconds(3) }
    /// Failed addresses that a process records. Above it, the oldest record is dropped.
    package static var failedAddresses: Int { 1_024 }
  }
}
