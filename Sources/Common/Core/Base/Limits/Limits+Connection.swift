extension Limits {
  /// One connection, so that a bad client does not hurt the others. These hold for HTTP/1.1 and HTTP/2.
  package enum Connection {
    /// Input read at once from a client.
    package static var readChunkBytes: Int { 64 * 1024 }
    /// The same for a connection to a server, which may carry the data of many clients. A loop has one buffer of this size.
    package static var outgoingReadBytes: Int { 256 * 1024 }
    /// Long output is framed, encrypted and sent in batches of this size, which stay in the CPU's cache between these steps.
    package static var sendBatchBytes: Int { 128 * 1024 }
    /// Header of the PROXY protocol. With all its optional fields it has some hundred bytes. As nginx.
    package static var proxyHeaderBytes: Int { 4 * 1024 }
    /// Producers wait while a connection has more unsent output than this.
    package static var outputHighWaterBytes: Int { 1024 * 1024 }
    /// Waiting producers go on below this.
    package static var outputLowWaterBytes: Int { 256 * 1024 }
    /// Requests that one read of a connection may start in one turn of the loop: two to three hundred microseconds of
    /// work. The rest of the read waits for the next turn.
    package static var requestsPerTurn: Int { 64 }
    /// The loop checks `requestsPerTurn` after each piece of this size.
    package static var bytesPerTurnCheck: Int { 2 * 1024 }
    /// Waiting reply bytes of all streams above which the connection is crowded.
    package static var crowdedBytes: Int { 1024 * 1024 }
    /// Unsent bytes that each reply of a crowded connection may have. A thousand stalled readers then cost 16 MB, and
    /// an active reader is not slowed.
    package static var crowdedReplyBytes: Int { 16 * 1024 }
    /// A connection that holds more than this, its largest call not counted, loses that call. A single reply is sent
    /// however large it is.
    package static var droppedCallBytes: Int { 64 * 1024 * 1024 }
    /// If the largest call holds less than this, the whole connection ends: ending one call would free too little.
    package static var smallestDroppedCallBytes: Int { 64 * 1024 }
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
    package static var smallestPieceBytes: Int { 1024 }
    /// Memory that an open stream counts for, besides its bytes.
    package static var streamOverheadBytes: Int { 1024 }
    /// Streams checked at once for request bodies that do not arrive.
    package static var streamsPerSweep: Int { 256 }
    /// An idle HTTP/1.1 connection closes after this time. Clients pool connections for minutes at most.
    package static var idleHTTP1Time: TimeSpan { .seconds(10 * 60) }
    /// An HTTP/2 connection without a stream and without input gets a GOAWAY after this time. A watch is a stream.
    package static var idleHTTP2Time: TimeSpan { .seconds(30 * 60) }
    /// A connection with waiting output that reads none of it for this long is dropped. A debugger's pause is shorter.
    package static var stalledOutputTime: TimeSpan { .seconds(5 * 60) }
    /// Time for open calls after a GOAWAY. No reply takes longer, and watches reconnect.
    package static var goAwayTime: TimeSpan { .seconds(10) }
    /// A client that still sends when its connection ends may read our last bytes for this long. As Go: net/http,
    /// goAwayTimeout.
    package static var lingerTime: TimeSpan { .seconds(1) }
    /// Time to send the last bytes of a connection that closes.
    package static var closingOutputTime: TimeSpan { .seconds(5) }
    /// Pipelined HTTP/1.1 input kept while an earlier request is served. Above it, the socket is not read.
    package static var pipelinedBytes: Int { 64 * 1024 }
    /// Unread request body that is skipped to keep an HTTP/1.1 connection open. A longer one closes it. As Go:
    /// net/http, maxPostHandlerReadBytes.
    package static var skippedBodyBytes: Int { 256 * 1024 }
  }
}
