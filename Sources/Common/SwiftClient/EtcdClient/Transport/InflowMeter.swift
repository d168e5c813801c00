import NIOCore
import Synchronization

/// Shows whether a connection is busy receiving. A large response on a slow link must not be mistaken for silence.
final class InflowMeter: ChannelInboundHandler, Sendable {
  typealias InboundIn = ByteBuffer

  private let state: Mutex<(bytes: Int, lastProgress: ContinuousClock.Instant?)> = Mutex((0, nil))

  var isReceiving: Bool {
    state.withLock { $0.lastProgress }.map { .now - $0 < ClientLimits.patience / 2 } ?? false
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let count = unwrapInboundIn(data).readableBytes
    state.withLock { state in
      state.bytes += count
      if state.bytes >= ClientLimits.transferBytes { state = (0, .now) }
    }
    context.fireChannelRead(data)
  }
}
