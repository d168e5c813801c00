import EtcdBase
import EtcdUpstream
import EtcdWire

/// Follows the replies of a forwarded keep-alive stream, so that the stream can continue at another member with the unanswered renewals.
struct RenewalReplies {
  private var partial: Bytes = []
  var isBetweenMessages: Bool { partial.isEmpty }

  /// Returns the requests that are still unanswered after these bytes of the reply; nil if that is unknown, as with compression.
  mutating func receive(_ bytes: ByteSpan, answering requests: Bytes) -> Bytes? {
    var (replies, open) = ((partial + bytes)[...], requests[...])
    while let message = Self.takeMessage(&replies) {
      guard let lease = try? LeaseKeepAliveResponse(decoding: message).id else { return nil }
      // A proxy that coalesces renewals answers them in any order.
      var (rest, start) = (open, open.startIndex)
      while true {
        guard let request = Self.takeMessage(&rest) else { return nil }
        if (try? LeaseKeepAliveRequest(decoding: request))?.id == lease { break }
        start = rest.startIndex
      }
      open = start == open.startIndex ? rest : open[..<start] + rest
    }
    partial = Bytes(replies)
    return partial.count <= Limits.HTTPProxy.replayedBodyBytes ? Bytes(open) : nil
  }

  private static func takeMessage(_ frames: inout ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard let length = frames.firstFrameLength, frames.first == 0 else { return nil }
    defer { frames.removeFirst(length) }
    return frames.prefix(length).dropFirst(5)
  }
}
