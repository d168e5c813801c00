import EtcdBase

/// Counts frames of a peer that cost much and achieve nothing. Each function returns false when there are too many.
struct FloodGuard {
  private var idleFrames: TokenBucket
  private var resets: TokenBucket
  private var windowUpdates: TokenBucket
  /// WINDOW_UPDATE frames that our DATA frames explain. They do not count.
  private var expectedWindowUpdates = 0
  /// We sent HEADERS or DATA since the peer's last ping.
  private var didSendSincePing = false
  /// Acknowledgements in our output that the peer has not taken yet.
  private var unsentAcknowledgements: Int = 0
  private var framesAfterGoAway: Int = 0

  init(at now: Instant) {
    idleFrames = TokenBucket(
      burst: Limits.HTTP2.idleFrameBurst, perSecond: Limits.HTTP2.idleFramesPerSecond, at: now)
    resets = TokenBucket(burst: Limits.HTTP2.resetBurst, perSecond: Limits.HTTP2.resetsPerSecond, at: now)
    windowUpdates = TokenBucket(
      burst: Limits.HTTP2.windowUpdateBurst, perSecond: Limits.HTTP2.windowUpdatesPerSecond, at: now)
  }

  /// A frame that does no work.
  mutating func idleFrame(at now: Instant) -> Bool { idleFrames.take(at: now) }

  /// gRPC clients measure the bandwidth with one ping per round trip in which we send data. Other pings count as idle frames.
  mutating func ping(at now: Instant) -> Bool {
    defer { didSendSincePing = false }
    return didSendSincePing || idleFrame(at: now)
  }

  /// We sent HEADERS or DATA.
  mutating func noteSent() { didSendSincePing = true }

  /// A frame that we must acknowledge.
  mutating func acknowledgement() -> Bool {
    unsentAcknowledgements += 1
    return unsentAcknowledgements <= Limits.HTTP2.unsentAcknowledgements
  }

  mutating func acknowledgementsLeft() { unsentAcknowledgements = 0 }

  /// A frame above the other limits, after our GOAWAY.
  mutating func frameAfterGoAway() -> Bool {
    framesAfterGoAway += 1
    return framesAfterGoAway <= Limits.HTTP2.idleFrameBurst
  }

  /// A stream reset, by the peer or because of the peer.
  mutating func reset(at now: Instant) -> Bool { resets.take(at: now) }

  mutating func windowUpdate(at now: Instant) -> Bool {
    if expectedWindowUpdates == 0 { return windowUpdates.take(at: now) }
    expectedWindowUpdates -= 1
    return true
  }

  /// Allows more WINDOW_UPDATE frames after a DATA frame of ours and for a new stream, whose window some clients widen at once.
  mutating func allowWindowUpdates() {
    expectedWindowUpdates = min(
      expectedWindowUpdates + Limits.HTTP2.windowUpdatesPerFrame, Limits.HTTP2.windowUpdateBurst)
  }
}
