extension Limits {
  /// An HTTP/2 peer, which may otherwise make us work or hold memory without end.
  package enum HTTP2 {
    /// Default of `--max-concurrent-streams`. etcd 3.4 announces 2^32-1. A finite number keeps the streams of one
    /// connection far below `Server.heldBytes`, and lets a generic HTTP/2 client test it.
    package static let concurrentStreams: UInt32 = 100_000
    /// Longest frame that we accept. HTTP/2's default, and the least that is allowed.
    package static let frameBytes = 16_384
    /// Size of the table of fields that a peer may refer to, for each direction. HTTP/2's default.
    package static let fieldTableBytes = 4096
    /// Heads that a peer may repeat without their being decoded again, and the longest of them. A client calls a few methods.
    package static let keptBlocks = 8
    package static let keptBlockBytes = 1024
    /// A connection without a new stream for this long forgets these heads. Decoding one again takes a few microseconds.
    package static let keptBlockTime: TimeSpan = .seconds(30)
    /// Received body bytes of one stream that its handler has not consumed: the stream's flow-control window.
    package static let streamWindowBytes: Int32 = 256 * 1024
    /// The window with which a reply to us begins. It widens once the reply turns out to be long.
    package static let firstReplyWindowBytes: Int = 32 * 1024
    /// The windows of all replies that a proxy forwards to one connection: half of what a connection may hold.
    package static let forwardedWindowBytes: Int = Limits.Connection.droppedCallBytes / 2
    /// Window of a whole connection. It reopens at once, so that one slow handler does not block the others.
    package static let connectionWindowBytes: Int32 = 4 * 1024 * 1024
    /// Unconsumed body bytes of all streams of a connection above which its window stays closed.
    package static let unreadBytes = 16 * 1024 * 1024
    /// The producer of a stream waits while more output than this waits for the stream's window.
    package static let streamOutputHighWaterBytes = 256 * 1024
    /// The producer goes on below this.
    package static let streamOutputLowWaterBytes = 64 * 1024
    /// Unsent acknowledgements of SETTINGS and PING frames above which a peer that does not read is dropped.
    package static let unsentAcknowledgements = 1_000
    /// Frames that do no work (empty DATA, PRIORITY, PING, SETTINGS), in a burst and per second.
    package static let idleFrameBurst = 2_000
    package static let idleFramesPerSecond = 200
    /// Streams that a peer may reset, in a burst and per second (rapid reset, CVE-2023-44487).
    package static let resetBurst = 2_000
    package static let resetsPerSecond = 500
    /// WINDOW_UPDATE frames in a burst and per second, besides those that answer our DATA frames or open a stream.
    package static let windowUpdateBurst = 10_000
    package static let windowUpdatesPerSecond = 1_000
    /// WINDOW_UPDATE frames that may answer one DATA frame or open one stream. Two are usual: for the stream and the
    /// connection.
    package static let windowUpdatesPerFrame = 4
    /// Streams whose reset is remembered. Late frames of older streams are ignored, not refused.
    package static let rememberedResets: Int = 64
    /// CONTINUATION frames after one HEADERS frame (CVE-2024-28182).
    package static let continuationFrames = 8
    /// Header bytes beyond `Request.headerBytes` that are still decoded to reply with status 431. More end the
    /// connection.
    package static let rejectedHeaderBytes = 1024 * 1024
  }
}
