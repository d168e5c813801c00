import EtcdBase

/// Which numbers the streams of a connection have had, to judge frames for streams that are not open (RFC 9113, 5.1).
struct StreamNumbers {
  /// The last stream that the client has opened.
  private(set) var last: Int32
  /// The last numbers that the client left out.
  private(set) var skipped: Range<Int32> = 0..<0
  /// The last stream that was given to the owner.
  var lastProcessed: Int32 = 0
  /// The last stream that our GOAWAY named. Later streams are ignored: clients repeat those requests elsewhere.
  private(set) var lastAccepted: Int32 = .max
  /// Streams that we have reset lately. The client may have sent more before it knew.
  private var resets: [Int32] = []
  /// Any stream up to this one may have been reset.
  private var forgottenThrough: Int32 = 0
  private var growth: ProgressWatch = ProgressWatch()

  init(last: Int32 = 0) { self.last = last }

  /// True if the client has opened the stream, whether it is still open or not.
  func isUsed(_ id: Int32) -> Bool { id > 0 && id & 1 == 1 && id <= last }

  /// True if the client has opened no stream for `time`. Call at regular intervals.
  mutating func isIdle(for time: TimeSpan, at now: Instant) -> Bool {
    growth.isStalled(UInt64(last), for: time, at: now)
  }

  /// The number for our next request (clients only). `ClientConnection` stops at `Limits.HTTP2.lastStreamID`.
  mutating func next() -> Int32 {
    last = (last + 1) | 1
    return last
  }

  // MARK: Servers

  mutating func noteOpened(_ id: Int32) {
    if id - last > 2 { skipped = (last + 1)..<id }
    last = id
  }

  mutating func noteReset(_ id: Int32) {
    if resets.count == Limits.HTTP2.rememberedResets {
      forgottenThrough = resets.reduce(forgottenThrough, max)
      resets.removeAll(keepingCapacity: true)
    }
    resets.append(id)
  }

  /// For a stream that is not open: the client has ended it itself, or never opened it.
  func clientKnowsEnd(of id: Int32) -> Bool {
    id <= lastAccepted && id > forgottenThrough && !resets.contains(id)
  }

  /// Returns the last stream for a GOAWAY.
  mutating func stopAccepting() -> Int32 {
    lastAccepted = min(lastAccepted, lastProcessed)
    return lastAccepted
  }
}
