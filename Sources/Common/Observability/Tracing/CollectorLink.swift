import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdSettings
import EtcdWire

/// Exports the batches of a queue, one at a time. It lives on the exporter's thread.
///
/// Spans wait while there is no connection. A batch that the collector may have seen is never sent again, so that a batch that it cannot
/// process does not block the later ones.
final class CollectorLink: ChannelOwner, CallHandler {
  private struct Export {
    let call: Call
    let deadline: Instant
    var deframer: GRPCDeframer = GRPCDeframer(limit: Limits.Tracing.responseBytes)
    /// Nil until a valid response has arrived.
    var rejectedCount: Int?
  }

  private let settings: TracingSettings
  private let queue: SpanQueue
  private let loop: EventLoop
  private var channel: Channel?
  private var batch: SpanQueue.Batch?
  private var export: Export?
  private var backoff: Backoff = Backoff(from: Limits.Tracing.batchTime, upTo: Limits.Tracing.retryTime)
  private var retryAt: Instant?
  private var ticker: Timer?
  private var closeTimer: Timer?
  private var warnings: ExportWarnings

  init(
    _ endpoint: ClientEndpoint, _ settings: TracingSettings, _ queue: SpanQueue, _ loop: EventLoop,
    _ resolver: Resolver, log: Log
  ) {
    (self.settings, self.queue) = (settings, queue)
    self.loop = loop
    warnings = ExportWarnings(address: settings.address, log: log)
    channel = Channel(0, endpoint, loop, resolver, tls: nil, owner: self)
    ticker = Timer(loop, every: Limits.Tracing.batchTime) { [unowned self] in tick() }
  }

  private var isClosing: Bool { closeTimer != nil }

  /// Connects or begins the next export, if there is something to send.
  func advance(onlyFull: Bool = true) {
    guard let channel, export == nil, retryAt.map({ loop.now >= $0 }) ?? true else { return }
    batch = batch ?? queue.take(onlyFull: onlyFull && !isClosing)
    guard let batch else { return isClosing ? loop.stop() : () }
    guard channel.isReady else { return channel.connect() }
    let timeout = Limits.Tracing.exportTimeout
    // The collector is closing this connection. The next tick opens another.
    guard let call = channel.open(OTLP.exportPath, timeout: timeout, metadata: [:], self) else {
      return channel.close()
    }
    export = Export(call: call, deadline: loop.now + timeout)
    call.sendMessage(OTLP.request(spans: batch.spans, settings))
    call.finish()
  }

  /// Stops the loop when the queue is empty, an export fails, or the time is up.
  func flushAndStop() {
    guard !isClosing else { return }
    closeTimer = Timer(loop, after: Limits.Tracing.closeTime) { [unowned self] in loop.stop() }
    retryAt = nil
    advance()
  }

  func disconnect() {
    (export, ticker, closeTimer) = (nil, nil, nil)
    channel.take()?.close()
  }

  private func tick() {
    if let export, loop.now >= export.deadline {
      dropBatch("the export has timed out")
      channel?.close()
    }
    advance(onlyFull: false)
  }

  private func finishBatch(lost: Int) {
    export = nil
    if let batch = batch.take() { queue.finish(batch, lost: lost) }
  }

  private func dropBatch(_ reason: String) {
    finishBatch(lost: .max)
    backOff(reason)
  }

  private func backOff(_ reason: String) {
    warnings.failed(reason, at: loop.now)
    retryAt = loop.now + backoff.next()
    if isClosing { loop.stop() }
  }

  /// For callbacks of the connection, which must not close it.
  private func advanceSoon() { loop.post { [weak self] in self?.advance() } }

  // MARK: Events of the connection

  func channelReady(_ channel: Channel) { advanceSoon() }
  func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) { if !wasReady { backOff(reason) } }

  func callBody(_ call: Call, _ bytes: ByteSpan) {
    call.consumed(bytes.count)
    guard call === export?.call else { return }
    var rejected = export?.rejectedCount
    do throws(GRPC.Fault) {
      try export?.deframer.receive(bytes) { rejected = try? OTLP.rejectedSpans(in: $0) }
      export?.rejectedCount = rejected
    } catch {
      dropBatch(error.message)
      call.cancel()
    }
  }

  func callEnded(_ call: Call) {
    guard call === export?.call else { return }
    guard call.grpcStatus.code == 0 else { return dropBatch(RPCStatus(call.grpcStatus).description) }
    guard let rejected = export?.rejectedCount else { return dropBatch("the response is not OTLP") }
    finishBatch(lost: rejected)
    backoff.reset()
    warnings.exported(rejected: rejected, overflowed: queue.counts.overflowed, at: loop.now)
    advanceSoon()
  }

  func callFailed(_ call: Call, _ failure: CallFailure) {
    guard call === export?.call else { return }
    guard failure == .notProcessed else { return dropBatch(RPCStatus(failure).message) }
    export = nil
    backOff(RPCStatus(failure).message)
  }
}
