import EtcdBase
import EtcdHTTP
import EtcdUpstream

extension Limits.GRPCProxy {
  /// Attempts of a read whose reply was older than one before, and of a renewal whose member went away.
  package static var readAttempts: Int { 5 }
  /// Largest cached reply. Larger ones are fetched each time.
  package static var cachedReplyBytes: Int { 256 * 1024 }
}

extension Limits.HTTPProxy {
  /// The longest message that a proxy buffers unless a flag says otherwise. It is the largest that etcd recommends for
  /// `--max-request-bytes`, so that the members' own limit decides.
  package static var messageBytes: Int { 10 * 1024 * 1024 + Limits.Request.grpcOverheadBytes }
  /// A request body up to this size is kept until some of it was sent, so that the request can go to another endpoint
  /// if the connection is dead.
  static var replayedBodyBytes: Int { 64 * 1024 }
  /// A reply is large if it brings more than this in a second.
  static var largeReplyBytesPerSecond: Int { 256 * 1024 }
  /// A JSON error up to this size is held back until it is known whether a learner or a witness refused the call.
  static var heldErrorBytes: Int { 1_024 }
}

extension Limits.Lateness {
  /// After a large reply, any list counts as large for this long.
  static var largeReplyMemory: TimeSpan { .seconds(30) }
}

extension Limits {
  enum ReplyBuffers {
    /// A shorter reply needs no admission, because a streamed one may hold as much.
    static var smallestBytes: Int { 2 * Limits.HTTP2.streamOutputHighWaterBytes }
    /// Leaves the other half of the connections' memory to everything else.
    static var totalBytes: Int { Limits.Server.heldBytes / 2 }
    /// A client that holds this much waits, before its connection reaches the limit at which calls are aborted.
    static var clientBytes: Int { Limits.Connection.droppedCallBytes / 4 * 3 }
    /// A client has this long to read a complete reply, if another client needs the space.
    static var readTime: TimeSpan { .seconds(3) }
    /// A Go member holds a waiting reply in its own memory.
    static var waitTime: TimeSpan { .seconds(30) }
    /// Closed exchanges are found by polling, which spares all other requests a callback.
    static var reviewTime: TimeSpan { .milliseconds(10) }
    static var idleReviewTime: TimeSpan { .milliseconds(250) }
  }
}
