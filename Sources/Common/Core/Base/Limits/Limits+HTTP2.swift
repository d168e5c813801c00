extension Limits {
  /// An HTTP/2 peer, which may otherwise make us work or hold memory without end.
  package enum HTTP2 {
    /// Default of `--max-concurrent-streams`. etcd 3.4 announces 2^32-1. A finite number keeps the streams of one
    /// connection far below `Server.heldBytes`, and lets a generic HTTP/2 client test it.
    package static var concurrentStreams: UInt32 { 100_000 }
    /// Longest frame that we accept. HTTP/2's default, and the least that is allowed.
    package static var frameBytes: Int { 16_384 }
    /// Size of the table of fields that a peer may refer to, for each direction. HTTP/2's default.
    package static var fieldTableBytes: Int { 4096 }
    /// Heads that a peer may repeat without their being decoded again, and the longest of them. A client calls a few methods.
    package static var keptBlocks: Int { 8 }
    package static var keptBlockBytes: Int { 1024 }
    /// A connection without a new stream for this long forgets these heads. Decoding one again takes a few microseconds.
    package static var keptBlockTime: TimeSpan { .seconds(30) }
    /// Received body bytes of one stream that its handler has not consumed: the stream's flow-control window.
    package static var streamWindowBytes: Int32 { 256 * 1024 }
    /// The window with which a reply to us begins. It widens once the reply turns out to be long.
    package static var firstReplyWindowBytes: Int { 32 * 1024 }
    /// The windows of all replies that a proxy forwards to one connection: half of what a connection may hold.
    package static var forwardedWindowBytes: Int { Limits.Connection.droppedCallBytes / 2 }
    /// Window of a whole connection. It reopens at once, so that one slow handler does not block the others.
    package static var connectionWindowBytes: Int32 { 4 * 1024 * 1024 }
    /// Unconsumed body bytes of all streams of a connection above which its window stays closed.
    package static var unreadBytes: Int { 16 * 1024 * 1024 }
    /// The producer of a stream waits while more output than this waits for the stream's window.
    package static var streamOutputHighWaterBytes: Int { 256 * 1024 }
    /// The producer goes on below this.
    package static var streamOutputLowWaterBytes: Int { 64 * 1024 }
    /// Unsent acknowledgements of SETTINGS and PING frames above which a peer that does not read is dropped.
    package static var unsentAcknowledgements: Int { 1_000 }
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
    package static var windowUpdatesPerFrame: Int { 4 }
    /// Streams whose reset is remembered. Late frames of older streams are ignored, not refused.
    package static var rememberedResets: Int { 64 }
    /// Stream IDs end at 2^31 - 1, where SwiftNIO crashes and some other clients fail every call. A server sends a GOAWAY at its first
    /// tick after this ID, which leaves eight million calls for the meantime.
    package static var goAwayStreamID: Int32 { .max - 1 << 24 }
    /// The last stream ID that an outgoing connection uses. It is lower, because a GOAWAY would suggest that the server is shutting down.
    package static var lastStreamID: Int32 { .max - 1 << 25 }
    /// Repeated heads are recognized by the 32-bit numbers of their table entries. The numbering restarts at the first tick after this one.
    package static var lastFieldNumber: Int { 1 << 31 }
    /// CONTINUATION frames after one HEADERS frame (CVE-2024-28182).
    package static var continuationFrames: Int { 8 }
    /// Header bytes beyond `Request.headerBytes` that are still decoded to reply with status 431. More end the
    /// connection.
    package static var rejectedHeaderBytes: Int { 1024 * 1024 }
  }
}
