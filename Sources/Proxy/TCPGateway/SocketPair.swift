import EtcdBase
import EtcdEvent
import EtcdPlatform

/// The two sockets of a connection through the gateway. Copies the bytes of each to the other one.
///
/// Each direction holds at most what one read brought (`Limits.Connection.readChunkBytes`): its source is read again only when the other side has
/// taken that. splice(2) would need as many system calls for small messages, and two pipes a connection.
final class SocketPair: SocketDelegate {
  /// What others may see of a pair while its thread works on it.
  final class Traffic: Sendable {
    /// When bytes last came from either side.
    let lastActivity = AtomicInstant()
    /// The same from the member.
    let lastReply: AtomicInstant = AtomicInstant()
    let receivedBytes = AtomicCount()
  }

  private let downstream: Socket
  private let upstream: Socket
  private let traffic: Traffic
  private let totals: GatewayTotals
  private let onEnd: () -> Void
  /// Bytes that the other side has not taken yet.
  private let toUpstream = OutputBuffer()
  private let toDownstream = OutputBuffer()
  private var didDownstreamEnd = false
  private var didUpstreamEnd = false
  private var isClosed = false

  /// Starts at once. Calls `onEnd` once, when both sockets are closed.
  ///
  /// - Parameter first: bytes for the member, before the client's.
  init(
    _ downstream: Socket, _ upstream: Socket, first: Bytes, _ traffic: Traffic, _ totals: GatewayTotals,
    onEnd: @escaping () -> Void
  ) {
    self.downstream = downstream
    self.upstream = upstream
    self.traffic = traffic
    self.totals = totals
    self.onEnd = onEnd
    downstream.delegate = self
    upstream.delegate = self
    if !first.isEmpty {
      toUpstream.append(first)
      _ = upstream.send(toUpstream)
    }
    if toUpstream.isEmpty { downstream.resumeReading() }
    upstream.resumeReading()
  }

  deinit {
    downstream.delegate = nil
    upstream.delegate = nil
  }

  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    traffic.lastActivity.set(socket.loop.now)
    if socket === downstream {
      traffic.receivedBytes.add(bytes.count)
      totals.upstream.add(bytes.count)
      copy(bytes, from: downstream, to: upstream, toUpstream)
    } else {
      traffic.lastReply.set(socket.loop.now)
      totals.downstream.add(bytes.count)
      copy(bytes, from: upstream, to: downstream, toDownstream)
    }
  }

  @inline(__always)
  private func copy(
    _ bytes: ByteSpan, from source: Socket, to target: Socket, _ rest: OutputBuffer
  ) {
    switch target.send(bytes, rest) {
    case .all: break
    case .partly: source.pauseReading()
    case .failed: close()
    }
  }

  func socketWritable(_ socket: Socket) {
    let isDownstream = socket === downstream
    let source = isDownstream ? upstream : downstream
    let rest = isDownstream ? toDownstream : toUpstream
    switch socket.send(rest) {
    case .all:
      if isDownstream ? didUpstreamEnd : didDownstreamEnd { finish(socket) } else { source.resumeReading() }
    case .partly: break
    case .failed: close()
    }
  }

  /// One side has finished sending. The other direction stays open, so a reply to the last request still arrives.
  func socketEnded(_ socket: Socket, errno: Int32) {
    guard errno == 0 else { return close() }
    if socket === downstream {
      didDownstreamEnd = true
      if toUpstream.isEmpty { finish(upstream) }
    } else {
      didUpstreamEnd = true
      if toDownstream.isEmpty { finish(downstream) }
    }
  }

  private func finish(_ target: Socket) {
    target.finishSending()
    if didDownstreamEnd, didUpstreamEnd, toDownstream.isEmpty, toUpstream.isEmpty { close() }
  }

  func close() {
    guard !isClosed else { return }
    isClosed = true
    downstream.close()
    upstream.close()
    onEnd()
  }
}

/// Bytes that the pairs of one thread have copied.
final class GatewayTotals: Sendable {
  let upstream = AtomicCount()
  let downstream = AtomicCount()
}
