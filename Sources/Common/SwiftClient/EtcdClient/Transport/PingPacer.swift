import NIOCore

/// Delays the server's HTTP/2 pings, so that SwiftNIO sees only a few each second.
///
/// Go's gRPC server estimates the bandwidth with a ping after every request, as soon as the previous ping is acknowledged. SwiftNIO takes
/// 200 pings in 30 seconds for an attack and closes the connection, and grpc-swift has no setting for that. The server waits for each
/// acknowledgment, so delaying one ping also holds back the following ones.
final class PingPacer: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// From RFC 9113, section 4.1.
  private struct FrameHeader {
    static let bytes: Int = 9

    let frameBytes: Int
    let isPing: Bool
    /// No other frame may come between this one and the next.
    let isContinued: Bool

    init?(_ buffer: ByteBuffer, at index: Int) {
      guard let lengthAndType: UInt32 = buffer.getInteger(at: index),
        let flags: UInt8 = buffer.getInteger(at: index + 4)
      else { return nil }
      let (headers, ping, continuation, acknowledgment, endOfHeaders): (UInt32, UInt32, UInt32, UInt8, UInt8) =
        (1, 6, 9, 1, 4)
      let type = lengthAndType & 0xFF
      frameBytes = Self.bytes + Int(lengthAndType >> 8)
      isPing = type == ping && flags & acknowledgment == 0
      isContinued = (type == headers || type == continuation) && flags & endOfHeaders == 0
    }
  }

  /// The beginning of a frame that has not arrived completely.
  private var partial: ByteBuffer?
  private var held: ByteBuffer?
  private var isPausing: Bool = false
  private var isInHeaders: Bool = false

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var input = partial.take() ?? ByteBuffer()
    if input.readableBytes == 0 {
      input = unwrapInboundIn(data)
    } else {
      input.writeImmutableBuffer(unwrapInboundIn(data))
    }
    var passing = 0
    while let header = FrameHeader(input, at: input.readerIndex + passing),
      passing + header.frameBytes <= input.readableBytes
    {
      isInHeaders = header.isContinued
      // A server that does not wait for acknowledgments is left to SwiftNIO's limit.
      if header.isPing, isPausing, held == nil {
        forward(input.readSlice(length: passing), context)
        (held, passing) = (input.readSlice(length: header.frameBytes), 0)
        continue
      }
      if header.isPing, !isPausing { pause(context) }
      passing += header.frameBytes
    }
    forward(input.readSlice(length: passing), context)
    if input.readableBytes > 0 { partial = ByteBuffer(bytes: input.readableBytesView) }
  }

  private func forward(_ frames: ByteBuffer?, _ context: ChannelHandlerContext) {
    if let frames, frames.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(frames)) }
  }

  private func pause(_ context: ChannelHandlerContext) {
    isPausing = true
    context.eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(ClientLimits.serverPingInterval)) { [self] in
      isPausing = false
      guard held != nil, context.channel.isActive else { return }
      pause(context)
      guard !isInHeaders else { return }
      forward(held.take(), context)
      context.fireChannelReadComplete()
    }
  }
}
