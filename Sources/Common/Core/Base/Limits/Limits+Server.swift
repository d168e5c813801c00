extension Limits {
  /// All connections of one process together: a member's, a proxy's.
  package enum Server {
    /// Freed blocks up to this size are reused, which covers a page of a list or a batch of large writes. Each heap of the allocator then
    /// keeps up to twice this much free memory.
    package static var reusedBlockBytes: Int { 8 << 20 }
    /// Connections accepted before other events get their turn.
    package static var acceptsPerTurn: Int { 64 }
    /// Backlog of a listening socket. As Go: net.core.somaxconn of current kernels.
    package static var backlog: Int32 { 4096 }
    /// A member that is not serving after this time begins to report its status. A faster start does not pay for that.
    package static var quietStartTime: TimeSpan { .milliseconds(500) }
    /// The requests of all clients that wait for a member to serve. Further clients are disconnected.
    package static var earlyRequestBytes: Int { 32 * 1024 * 1024 }
    /// A probe is recognized within this many bytes of its request.
    package static var probeHeadBytes: Int { 1024 }
    /// Pause after the system refused another descriptor.
    package static var acceptRetryInterval: TimeSpan { .milliseconds(100) }
    /// Descriptors kept for files and peers. Connections use the rest. As etcd 3.4: embed/etcd.go.
    package static var reservedDescriptors: Int { 150 }
    /// Connections of the peer port and of the metrics port, out of the descriptors that clients leave. Seven members
    /// open some twenty to one of them.
    package static var peerPortConnections: Int { 60 }
    package static var metricsPortConnections: Int { 20 }
    /// Further connections of the peer port, if the process may open `manyDescriptors`. A Go follower opens one for each lease
    /// request that it forwards at a time.
    package static var forwardingConnections: Int { 1_024 }
    package static var manyDescriptors: Int { 8_192 }
    /// Share of the connections in use above which the log warns once. As etcd 3.4: etcdserver/metrics.go,
    /// monitorFileDescriptor.
    package static var connectionsWarningPercent: Int { 80 }
    /// A new connection evicts one that has sent nothing for this long first. An honest client sends at once.
    package static var silentTime: TimeSpan { .seconds(1) }
    /// Idle connections that new ones may evict, in a burst and per second. gRPC clients reconnect at once: without a
    /// bound, more clients than descriptors would evict each other forever.
    package static var evictionBurst: Int { 1_000 }
    package static var evictionsPerSecond: Int { 1_000 }
    /// Connections that one scan selects for eviction, so that one scan serves many new connections.
    package static var evictionCandidates: Int { 64 }
    /// A large scan selects this fraction (one in eight) of the connections. So its cost per new connection stays the same.
    package static var searchedPerEviction: Int { 8 }
    /// Time for a TLS handshake or for the header of the first request. As etcd 3.5.33: embed/serve.go.
    package static var handshakeTime: TimeSpan { .seconds(10) }
    /// How often a member looks at the ends of its certificates, and how often it asks each other member for its own: once a day would do
    /// for the warnings, and metrics are to follow a renewal within the hour.
    package static var certificateCheckInterval: TimeSpan { .seconds(10) }
    package static var certificateLookInterval: TimeSpan { .seconds(3_600) }
    /// Threads for TLS handshakes of clients. Handshakes of members have a thread of their own.
    package static var handshakeThreads: Int { 4 }
    /// Threads for connections, whatever is wanted. Machines with more processors have other work for them too.
    package static var threads: Int { 64 }
    /// The longest pause between turns of a thread for handshakes that has clients. A turn shows which of them are silent.
    package static var handshakeTurnInterval: TimeSpan { .milliseconds(250) }
    /// Places in the kernel's table of descriptors from the start, of 8 bytes each. When the table has to grow later, the thread that opens a file or
    /// accepts a client waits for 10 to 20 ms.
    package static var preparedDescriptors: Int { 16_384 }
    /// Descriptor numbers that are checked when `/proc` cannot list the open ones. The limit of open files may be a billion, and
    /// checking this many takes less than a millisecond. Listening sockets and the store are opened early, so they have low numbers.
    package static var probedDescriptors: Int { 65_536 }
    /// Memory that all connections may hold together: waiting replies, incomplete requests and open streams. Above it,
    /// the server ends the largest call of the connection that holds most.
    package static var heldBytes: Int { 256 * 1024 * 1024 }
    /// Held bytes above which memory is tight. Replies on connections that hold more than `tightConnectionBytes` then
    /// get only `Connection.crowdedReplyBytes`.
    package static var tightHeldBytes: Int { 128 * 1024 * 1024 }
    /// Bytes that one connection may hold while memory is tight.
    package static var tightConnectionBytes: Int { 256 * 1024 }
    /// Unsent output of one connection while memory is tight.
    package static var tightOutputBytes: Int { 64 * 1024 }
    /// Finished request objects that a loop keeps for reuse.
    package static var pooledExchanges: Int { 1_024 }
    /// Header memory that such an object keeps.
    package static var pooledHeaderBytes: Int { 4 * 1024 }
    /// Log lines about slow calls, in a burst and per second.
    package static var slowCallLineBurst: Int { 10 }
    package static var slowCallLinesPerSecond: Int { 1 }
  }
}
