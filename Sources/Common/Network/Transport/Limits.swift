import EtcdBase
import EtcdEvent

extension Limits {
  /// The threads that carry the bytes of busy connections.
  package enum IOThread {
    /// How often the loop decides anew whether connections move. Long enough for some hundred turns, short for a person.
    package static var measuringInterval: TimeSpan { .milliseconds(100) }
    /// Connections, or their worth in requests, that have something to send in an average turn. From this on the threads take over: the way to
    /// another thread and back costs some ten microseconds, which many share then.
    package static var busyLoad: Int { 4 }
    /// With less than this, connections come back: a request on its own waits for each thread to wake up.
    package static var quietLoad: Int { 2 }
    /// Requests of one connection in a turn that count as much as another connection.
    static var requestsPerLoad: Int { 4 }
    /// If the loop waits for a processor for more than this part of its time, 1 in so many, the threads are not used for a while.
    package static var crowdedShare: Int64 { 10 }
    package static var crowdedTime: TimeSpan { .seconds(30) }
    /// Connections that move in one turn. Each takes some ten microseconds.
    static var movesPerTurn: Int { 16 }
    /// Bytes for a client that its thread may hold, besides the kernel.
    package static var windowBytes: Int { 128 * 1024 }
    /// A thread reports that it has sent this much, unless it has something else to report before.
    static var reportedBytes: Int { 4 * 1024 }
    /// Received bytes that wait for the loop. Above this a thread reads no more.
    static var undeliveredBytes: Int { 16 * 1024 * 1024 }
    static var overloadPause: TimeSpan { .milliseconds(1) }
    /// Memory that is used again for the next turns.
    static var keptEvents: Int { 1_024 }
    static var keptBytes: Int { 1024 * 1024 }
    static var spareBatches: Int { 4 }
    /// More threads than this do not help: the loop is busy with their requests.
    static var threads: Int { 8 }
  }
}

extension Limits.Auth {
  /// Subjects named in the log line about a reloaded CA file. A system's bundle has more than a hundred.
  static var loggedCAs: Int { 8 }
  /// The review of open connections' certificates holds the loop for this long in one turn, a small part of a heartbeat.
  static var reviewSliceTime: TimeSpan { .milliseconds(2) }
  /// Between two reviews of an outgoing connection's certificate. As for accepted connections, which the server's tick reviews.
  static var reviewInterval: TimeSpan { .seconds(1) }
}

extension Limits.Connection {
  /// Header of the PROXY protocol. With all its optional fields it has some hundred bytes. As nginx.
  static var proxyHeaderBytes: Int { 4 * 1024 }
  /// A client that still sends when its connection ends may read our last bytes for this long. As Go: net/http,
  /// goAwayTimeout.
  static var lingerTime: TimeSpan { .seconds(1) }
  /// Time to send the last bytes of a connection that closes.
  static var closingOutputTime: TimeSpan { .seconds(5) }
}

extension Limits.Dial {
  /// A client does not give up its connection for an address that has failed within this time. This paces reconnections while no
  /// member can serve.
  static var revisitTime: TimeSpan { .seconds(3) }
}

extension Limits.Peer {
  /// Time for the response to a posted message or a request.
  package static var replyTimeout: TimeSpan { .seconds(5) }
  /// Idle connections kept for one address.
  package static var idleConnections: Int { leaderConnections }
  /// An idle connection is kept for this long: shorter than a member of 3.4 keeps it (five seconds), longer than the
  /// interval between two probes.
  static var idleTime: TimeSpan { .milliseconds(4_500) }
  /// Requests to the leader at one time, each over a connection. Two followers stay within `Server.peerPortConnections`.
  package static var leaderConnections: Int { 24 }
  /// A page that another member serves: a list of members, a version.
  package static var pageBytes: Int { 4 * 1024 * 1024 }
}

extension Limits.Server {
  /// The requests of all clients that wait for a member to serve. Further clients are disconnected.
  static var earlyRequestBytes: Int { 32 * 1024 * 1024 }
  /// A probe is recognized within this many bytes of its request.
  static var probeHeadBytes: Int { 1024 }
  /// Descriptors kept for files and peers. Connections use the rest. As etcd 3.4: embed/etcd.go.
  package static var reservedDescriptors: Int { 150 }
  /// Connections of the peer port and of the metrics port, out of the descriptors that clients leave. Seven members
  /// open some twenty to one of them.
  static var peerPortConnections: Int { 60 }
  static var metricsPortConnections: Int { 20 }
  /// The part of `/etc/hosts` that is searched for the machine's names. They come first, and block lists make some files very long.
  static var hostsFileBytes: Int { 1 << 16 }
  /// Further connections of the peer port, if the process may open `manyDescriptors`. A Go follower opens one for each lease
  /// request that it forwards at a time.
  static var forwardingConnections: Int { 1_024 }
  static var manyDescriptors: Int { 8_192 }
  /// Share of the connections in use above which the log warns once. As etcd 3.4: etcdserver/metrics.go,
  /// monitorFileDescriptor.
  static var connectionsWarningPercent: Int { 80 }
  /// Idle connections that new ones may evict, in a burst and per second. gRPC clients reconnect at once: without a
  /// bound, more clients than descriptors would evict each other forever.
  static var evictionBurst: Int { 1_000 }
  static var evictionsPerSecond: Int { 1_000 }
  /// Connections that one scan selects for eviction, so that one scan serves many new connections.
  static var evictionCandidates: Int { 64 }
  /// A large scan selects this fraction (one in eight) of the connections. So its cost per new connection stays the same.
  static var searchedPerEviction: Int { 8 }
  /// Threads for TLS handshakes of clients. Handshakes of members have a thread of their own.
  static var handshakeThreads: Int { 4 }
  /// The longest pause between turns of a thread for handshakes that has clients. A turn shows which of them are silent.
  static var handshakeTurnInterval: TimeSpan { .milliseconds(250) }
}
