import EtcdBase

extension Limits {
  /// The access log, which must neither delay requests nor fill the memory.
  package enum AccessLog {
    /// Bytes kept of a request's body until its line is written. A key is at the beginning of each request.
    static var bodyStartBytes: Int { 256 }
  }
}

extension Limits.Client {
  /// Finished call objects that a connection keeps for reuse.
  static var pooledCalls: Int { 64 }
}

extension Limits.Connection {
  /// Long output is framed, encrypted and sent in batches of this size, which stay in the CPU's cache between these steps.
  package static var sendBatchBytes: Int { 128 * 1024 }
  /// Producers wait while a connection has more unsent output than this.
  package static var outputHighWaterBytes: Int { 1024 * 1024 }
  /// Waiting producers go on below this.
  static var outputLowWaterBytes: Int { 256 * 1024 }
  /// Requests that one read of a connection may start in one turn of the loop: two to three hundred microseconds of
  /// work. The rest of the read waits for the next turn.
  package static var requestsPerTurn: Int { 64 }
  /// The loop checks `requestsPerTurn` after each piece of this size.
  package static var bytesPerTurnCheck: Int { 2 * 1024 }
  /// Waiting reply bytes of all streams above which the connection is crowded.
  static var crowdedBytes: Int { 1024 * 1024 }
  /// Unsent bytes that each reply of a crowded connection may have. A thousand stalled readers then cost 16 MB, and
  /// an active reader is not slowed.
  package static var crowdedReplyBytes: Int { 16 * 1024 }
  /// A connection that holds more than this, its largest call not counted, loses that call. A single reply is sent
  /// however large it is.
  package static var droppedCallBytes: Int { 64 * 1024 * 1024 }
  /// If the largest call holds less than this, the whole connection ends: ending one call would free too little.
  static var smallestDroppedCallBytes: Int { 64 * 1024 }
  /// Space for the large requests that arrive at once on one connection. Further ones wait in their flow-control
  /// windows.
  package static var largeRequestBytes: Int { 16 * 1024 * 1024 }
  /// A large request that arrives more slowly than this, checked at this interval, gives its space to one that waits.
  /// It may go on later.
  package static var largeRequestCheckInterval: TimeSpan { .milliseconds(100) }
  package static var largeRequestBytesPerSecond: Int { 256 * 1024 }
  /// Bytes of all incomplete requests above which the slowest of them end.
  package static var incompleteRequestBytes: Int { 48 * 1024 * 1024 }
  /// Shorter pieces of an incomplete message share a buffer, because each buffer has an overhead of about 50 bytes.
  static var smallestPieceBytes: Int { 1024 }
  /// Memory that an open stream counts for, besides its bytes.
  package static var streamOverheadBytes: Int { 1024 }
  /// Streams checked at once for request bodies that do not arrive.
  static var streamsPerSweep: Int { 256 }
  /// An idle HTTP/1.1 connection closes after this time. Clients pool connections for minutes at most.
  static var idleHTTP1Time: TimeSpan { .seconds(10 * 60) }
  /// An HTTP/2 connection without a stream and without input gets a GOAWAY after this time. A watch is a stream.
  static var idleHTTP2Time: TimeSpan { .seconds(30 * 60) }
  /// A connection with waiting output that reads none of it for this long is dropped. A debugger's pause is shorter.
  package static var stalledOutputTime: TimeSpan { .seconds(5 * 60) }
  /// Time for open calls after a GOAWAY. No reply takes longer, and watches reconnect.
  static var goAwayTime: TimeSpan { .seconds(10) }
  /// Pipelined HTTP/1.1 input kept while an earlier request is served. Above it, the socket is not read.
  static var pipelinedBytes: Int { 64 * 1024 }
  /// Unread request body that is skipped to keep an HTTP/1.1 connection open. A longer one closes it. As Go:
  /// net/http, maxPostHandlerReadBytes.
  static var skippedBodyBytes: Int { 256 * 1024 }
}

extension Limits.HTTP2 {
  /// Default of `--max-concurrent-streams`. etcd 3.4 announces 2^32-1. A finite number keeps the streams of one
  /// connection far below `Server.heldBytes`, and lets a generic HTTP/2 client test it.
  package static var concurrentStreams: UInt32 { 100_000 }
  /// Size of the table of fields that a peer may refer to, for each direction. HTTP/2's default.
  static var fieldTableBytes: Int { 4096 }
  /// Heads that a peer may repeat without their being decoded again, and the longest of them. A client calls a few methods.
  static var keptBlocks: Int { 8 }
  static var keptBlockBytes: Int { 1024 }
  /// A connection without a new stream for this long forgets these heads. Decoding one again takes a few microseconds.
  static var keptBlockTime: TimeSpan { .seconds(30) }
  /// Received body bytes of one stream that its handler has not consumed: the stream's flow-control window.
  package static var streamWindowBytes: Int32 { 256 * 1024 }
  /// The window with which a reply to us begins. It widens once the reply turns out to be long.
  package static var firstReplyWindowBytes: Int { 32 * 1024 }
  /// The windows of all replies that a proxy forwards to one connection: half of what a connection may hold.
  static var forwardedWindowBytes: Int { Limits.Connection.droppedCallBytes / 2 }
  /// Window of a whole connection. It reopens at once, so that one slow handler does not block the others.
  package static var connectionWindowBytes: Int32 { 4 * 1024 * 1024 }
  /// Unconsumed body bytes of all streams of a connection above which its window stays closed.
  static var unreadBytes: Int { 16 * 1024 * 1024 }
  /// The producer of a stream waits while more output than this waits for the stream's window.
  package static var streamOutputHighWaterBytes: Int { 256 * 1024 }
  /// The producer goes on below this.
  static var streamOutputLowWaterBytes: Int { 64 * 1024 }
  /// Unsent acknowledgements of SETTINGS and PING frames above which a peer that does not read is dropped.
  static var unsentAcknowledgements: Int { 1_000 }
  /// Frames that do no work (empty DATA, PRIORITY, PING, SETTINGS), in a burst and per second.
  package static var idleFrameBurst: Int { 2_000 }
  package static var idleFramesPerSecond: Int { 200 }
  /// Streams that a peer may reset, in a burst and per second (rapid reset, CVE-2023-44487).
  package static var resetBurst: Int { 2_000 }
  package static var resetsPerSecond: Int { 500 }
  /// WINDOW_UPDATE frames in a burst and per second, besides those that answer our DATA frames or open a stream.
  package static var windowUpdateBurst: Int { 10_000 }
  package static var windowUpdatesPerSecond: Int { 1_000 }
  /// WINDOW_UPDATE frames that may answer one DATA frame or open one stream. Two are usual: for the stream and the
  /// connection.
  static var windowUpdatesPerFrame: Int { 4 }
  /// Streams whose reset is remembered. Late frames of older streams are ignored, not refused.
  static var rememberedResets: Int { 64 }
  /// Stream IDs end at 2^31 - 1, where SwiftNIO crashes and some other clients fail every call. A server sends a GOAWAY at its first
  /// tick after this ID, which leaves eight million calls for the meantime.
  package static var goAwayStreamID: Int32 { .max - 1 << 24 }
  /// The last stream ID that an outgoing connection uses. It is lower, because a GOAWAY would suggest that the server is shutting down.
  package static var lastStreamID: Int32 { .max - 1 << 25 }
  /// Repeated heads are recognized by the 32-bit numbers of their table entries. The numbering restarts at the first tick after this one.
  static var lastFieldNumber: Int { 1 << 31 }
  /// CONTINUATION frames after one HEADERS frame (CVE-2024-28182).
  package static var continuationFrames: Int { 8 }
  /// Header bytes beyond `Request.headerBytes` that are still decoded to reply with status 431. More end the
  /// connection.
  static var rejectedHeaderBytes: Int { 1024 * 1024 }
}

extension Limits.Request {
  /// Header bytes of a request: names, values and 32 a field, as HTTP/2 counts them.
  static var headerBytes: Int { 64 * 1024 }
  /// Time for a request body to arrive: this, and a second more for each `bodyBytesPerSecond`. Go has no bound. Slow
  /// links still manage.
  static var bodyTime: TimeSpan { .seconds(30) }
  static var bodyBytesPerSecond: Int { 1024 }
  /// Bytes of a chunk's size line, and of all trailer fields after the last chunk.
  static var chunkLineBytes: Int { 256 }
}

extension Limits.Server {
  /// A new connection evicts one that has sent nothing for this long first. An honest client sends at once.
  package static var silentTime: TimeSpan { .seconds(1) }
  /// Time for a TLS handshake or for the header of the first request. As etcd 3.5.33: embed/serve.go.
  package static var handshakeTime: TimeSpan { .seconds(10) }
  /// Memory that all connections may hold together: waiting replies, incomplete requests and open streams. Above it,
  /// the server ends the largest call of the connection that holds most.
  package static var heldBytes: Int { 256 * 1024 * 1024 }
  /// Held bytes above which memory is tight. Replies on connections that hold more than `tightConnectionBytes` then
  /// get only `Connection.crowdedReplyBytes`.
  package static var tightHeldBytes: Int { 128 * 1024 * 1024 }
  /// Bytes that one connection may hold while memory is tight.
  static var tightConnectionBytes: Int { 256 * 1024 }
  /// Unsent output of one connection while memory is tight.
  static var tightOutputBytes: Int { 64 * 1024 }
  /// Finished request objects that a loop keeps for reuse.
  static var pooledExchanges: Int { 1_024 }
  /// Header memory that such an object keeps.
  static var pooledHeaderBytes: Int { 4 * 1024 }
}
