import EtcdBase

extension Limits {
  /// Connecting to a name that has several addresses.
  package enum Dial {
    /// The head start of an address before the next one is tried beside it. As RFC 8305, section 5.
    package static var attemptDelay: TimeSpan { .milliseconds(250) }
    /// Concurrent attempts for one connection. Each needs a descriptor.
    static var parallelAttempts: Int { 16 }
    /// While some attempts hang, a failed address is retried this often, because its member may be restarting.
    package static var retryInterval: TimeSpan { .seconds(1) }
    /// How long a failed address is tried after the others. It exceeds every backoff, so that a retry starts at another address.
    package static var avoidanceTime: TimeSpan { .seconds(600) }
    /// Failed addresses that a process records. Above it, the oldest record is dropped.
    static var failedAddresses: Int { 1_024 }
  }

  /// Child processes.
  package enum Child {
    /// How often a child is checked where SIGCHLD cannot report its exit.
    static var pollInterval: TimeSpan { .milliseconds(10) }
    /// How often the processes that are being stopped are checked. Only direct children report their exit with a signal.
    static var stopPollInterval: TimeSpan { .milliseconds(20) }
    /// A process that remains for this long after SIGKILL belongs to another user, or hangs in the kernel.
    static var killTime: TimeSpan { .seconds(5) }
    /// The end of a command's output that is kept, which is enough for an error message.
    package static var outputBytes: Int { 2_048 }
    /// Output read before other events get their turn. It is the most that a pipe holds, so one read after the exit gets the rest.
    static var pipeBytes: Int { 1 << 20 }
  }

  /// Name look-ups.
  package enum Resolver {
    /// Aliases (CNAME) followed from a name to its records.
    package static var aliases: Int { 8 }
    /// Names for which one `Resolver` waits, and callers for each name. More get the last known addresses or a failure at once.
    static var waitingLookups: Int { 1_024 }
    /// Look-ups in one direction that run at the same time, each on its own thread. More wait for their turn.
    package static var threads: Int { 64 }
    /// Hosts whose addresses are cached, and for how long. A member whose certificate is refused, or a proxy with many
    /// clients, dials again and again. A full cache evicts the least recently used name, failures first.
    package static var cachedHosts: Int { 1_024 }
    /// The names that a process passes to its next program, and the addresses of each. They must fit into one environment variable.
    static var inheritedHosts: Int { 64 }
    static var inheritedAddresses: Int { 8 }
    package static var cacheTime: TimeSpan { .seconds(1) }
    /// If no name server answers in this time, the host's last good addresses are used. As RFC 8767.
    static var staleAfterTime: TimeSpan { .seconds(1) }
    /// Stale addresses are used for this long before the name servers are queried again.
    static var staleUseTime: TimeSpan { .seconds(5) }
    /// Look-ups of callers' names that are cached.
    package static var cachedNames: Int { 1_024 }
    /// A look-up that lets a caller in is cached for this long.
    static var acceptedNameTime: TimeSpan { .seconds(60) }
    /// A look-up that keeps a caller out is cached for a shorter time: its owner may be mending the record.
    static var refusedNameTime: TimeSpan { .seconds(10) }
  }
}

extension Limits.Connection {
  /// Input read at once from a server, which may carry the data of many clients. A loop has one buffer of this size.
  package static var outgoingReadBytes: Int { 256 * 1024 }
}

extension Limits.Server {
  /// Connections accepted before other events get their turn.
  static var acceptsPerTurn: Int { 64 }
  /// Backlog of a listening socket. As Go: net.core.somaxconn of current kernels.
  static var backlog: Int32 { 4096 }
  /// Pause after the system refused another descriptor.
  static var acceptRetryInterval: TimeSpan { .milliseconds(100) }
  /// Places in the kernel's table of descriptors from the start, of 8 bytes each. When the table has to grow later, the thread that opens a file or
  /// accepts a client waits for 10 to 20 ms.
  static var preparedDescriptors: Int { 16_384 }
  /// Descriptor numbers that are checked when `/proc` cannot list the open ones. The limit of open files may be a billion, and
  /// checking this many takes less than a millisecond. Listening sockets and the store are opened early, so they have low numbers.
  static var probedDescriptors: Int { 65_536 }
}
