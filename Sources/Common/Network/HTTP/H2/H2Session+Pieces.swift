import EtcdBase
import EtcdCompression

// A server takes a long read in pieces, and checks after each whether the connection has had its share of the turn. A gRPC message that
// spans two pieces has to be copied, so the pieces follow the frames.
extension H2Session {
  /// The length of the next piece of `input`, which may exceed the input. It goes beyond `Limits.Connection.bytesPerTurnCheck` only to
  /// complete a frame that holds at most one uncompressed message. Any length would be correct, so nothing is validated here.
  func pieceLength(of input: ByteSpan) -> Int {
    let usual = Limits.Connection.bytesPerTurnCheck
    guard input.count > usual, reader.prefaceLeft == 0, !reader.hasPartialFrame else { return usual }
    var (stream, start, end) = (reader.data?.stream ?? 0, 0, reader.data?.left ?? 0)
    while end < usual {
      guard end + H2FrameHead.byteCount <= input.count else { return end }
      let head = H2FrameHead(input.extracting(end...))
      (stream, start) = (head.stream, end + H2FrameHead.byteCount)
      end = start + min(head.length, Limits.HTTP2.frameBytes)
      if end >= usual, head.kind != H2FrameHead.Kind.data { return end }
    }
    let known = streams.find(stream)
    let rest =
      if let known, known.receivedBytes > 0 { known.h2.firstMessageBytes - known.receivedBytes } else {
        GRPC.plainMessageBytes(at: input.extracting(start...))
      }
    return end - start <= rest ? end : usual
  }
}
