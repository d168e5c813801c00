import EtcdBase

// To size its flow-control windows, grpc-go sends a ping whenever it receives data and has no such ping outstanding. It widens the windows
// if two thirds of one arrive before the acknowledgement. With small responses, that doubles the packets and wake-ups of a call on both
// sides, and never changes a window.
//
// A server therefore acknowledges these probes once it has sent enough for the window to matter, or at its next tick. grpc-go has no
// timeout for them, and its keepalive pings have another payload. As grpc-go: internal/transport/bdp_estimator.go.
extension H2Session {
  private static var bandwidthProbe: UInt64 { UInt64(0x0204_1010_090E_0707).bigEndian }

  func answerPing(_ payload: UInt64) {
    // Acknowledgements keep the order of their pings.
    answerBandwidthProbe()
    guard role == .server, payload == Self.bandwidthProbe, queues.bytesSinceProbe < peer.streamWindow / 2 else {
      queues.bytesSinceProbe = 0
      return writer.ping(payload, isAcknowledgement: true)
    }
    queues.owesProbe = true
  }

  /// Call it after each DATA frame.
  @inline(__always)
  func countForBandwidthProbe(_ byteCount: Int) {
    queues.bytesSinceProbe &+= byteCount
    if queues.owesProbe, queues.bytesSinceProbe >= peer.streamWindow / 2 { answerBandwidthProbe() }
  }

  /// Returns true if a probe was waiting.
  @discardableResult
  func answerBandwidthProbe() -> Bool {
    guard queues.owesProbe, !isDead else { return false }
    (queues.owesProbe, queues.bytesSinceProbe) = (false, 0)
    writer.ping(Self.bandwidthProbe, isAcknowledgement: true)
    return true
  }
}
