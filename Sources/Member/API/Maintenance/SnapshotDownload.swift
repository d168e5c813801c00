import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMonitoring
import EtcdReplica
import EtcdServices
import EtcdStorage
import EtcdTelemetry
import EtcdWire

/// Sends the store to a client as a bbolt file: first it measures the file, then it sends as fast as the client reads, then the
/// SHA-256 digest. Keys of the v2 API are in a bucket of their own.
///
/// The view of the store is frozen, so writes go on meanwhile.
final class SnapshotDownload: ResponseSender {
  let call: ServerCall
  /// The version of etcd that can restore it.
  private let version: String
  private let writer: SnapshotWriter
  private let loop: EventLoop
  private let metrics: Metrics
  private let log: Log
  private let began: Instant
  private var isMeasured = false
  /// When the client last read something.
  private(set) var lastProgress: Instant
  var isQueued = false
  let reservedRows = 0

  init(
    _ captured: CapturedState, _ call: ServerCall, history: History?, version: String, loop: EventLoop,
    metrics: Metrics, log: Log
  ) {
    writer = SnapshotWriter(ExportSource(captured.view, v2: captured.v2, history: history))
    self.call = call
    self.version = version
    self.loop = loop
    self.metrics = metrics
    self.log = log
    began = loop.now
    lastProgress = began
  }

  func step() -> SendProgress {
    if call.isFinished { return .done }
    do throws(BoltError) { return try isMeasured ? send() : measure() } catch {
      log(.error, "failed to send a database snapshot: \(error)")
      call.fail(.unmapped("\(error)"))
      return .done
    }
  }

  private func measure() throws(BoltError) -> SendProgress {
    isMeasured = try writer.count(pairs: Limits.Snapshot.pairsPerStep)
    if isMeasured { logSize("sending database snapshot to client") }
    return .ready
  }

  private func send() throws(BoltError) -> SendProgress {
    guard call.exchange.canSend else { return .blocked }
    lastProgress = loop.now
    guard let chunk = try writer.nextChunk() else {
      finish()
      return .done
    }
    call.send(SnapshotResponse(remainingBytes: UInt64(writer.remainingBytes), blob: chunk, version: version))
    return .ready
  }

  private func finish() {
    call.send(SnapshotResponse(blob: writer.digest(), version: version))
    call.finish()
    metrics.backendSnapshot.observe(loop.now - began)
    logSize("successfully sent database snapshot to client")
  }

  private func logSize(_ event: String) {
    let bytes = writer.imageBytes
    let size = sizeText(bytes)
    log(
      .info, "\(event) \(size) [\(bytes) bytes]",
      zap: ZapLine(.info, event, LogField("total-bytes", .integer(bytes)), LogField("size", size)))
  }
}
