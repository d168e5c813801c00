import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMonitoring
import EtcdReplica
import EtcdServices
import EtcdTelemetry
import EtcdWire

/// Sends the store to a client as a bbolt file: first it measures the file, then it sends as fast as the client reads, then the
/// SHA-256 digest. Keys of the v2 API are in a bucket of their own.
///
/// The view of the store is frozen, so writes go on meanwhile. A thread reads it.
final class SnapshotDownload: ResponseSender {
  let call: ServerCall
  /// The version of etcd that can restore it.
  private let version: String
  /// Nil once `start` has given it to the thread.
  private var source: ExportSource?
  private var pieces: BackgroundSequence<ImagePiece>?
  /// The part of the last piece that is not sent yet.
  private var unsent: ArraySlice<UInt8> = []
  private var imageBytes: Int64 = 0
  private var sentBytes: Int64 = 0
  private let loop: EventLoop
  private let metrics: Metrics
  private let log: Log
  private let began: Instant
  /// When the client last read something.
  private(set) var lastProgress: Instant
  var isQueued = false
  let reservedRows = 0

  init(
    _ captured: CapturedState, _ call: ServerCall, history: History?, version: String, loop: EventLoop,
    metrics: Metrics, log: Log
  ) {
    self.call = call
    self.version = version
    self.loop = loop
    self.metrics = metrics
    self.log = log
    began = loop.now
    lastProgress = began
    source = ExportSource(captured.view, v2: captured.v2, history: history)
  }

  var isStarted: Bool { source == nil }

  /// Starts the thread that reads the store.
  func start(_ scheduler: ResponseScheduler, _ completions: Completions) {
    guard let source = source.take() else { return }
    let writer = SnapshotWriter(source)
    pieces = BackgroundSequence(completions, writer.pieces()) { [unowned self, unowned scheduler] in
      scheduler.resume(self)
    }
  }

  func step() -> SendProgress {
    if call.isFinished { return .done }
    do throws(BoltError) { return try unsent.isEmpty ? takePiece() : sendChunk() } catch {
      log.paced(by: "\(error)")?(.error, "failed to send a database snapshot: \(error)")
      call.fail(.unmapped("\(error)"))
      return .done
    }
  }

  private func takePiece() throws(BoltError) -> SendProgress {
    guard case .element(let piece)? = try pieces?.next() else { return .blocked }
    switch piece {
    case .counting: break
    case .counted(let bytes):
      imageBytes = bytes
      logSize("sending database snapshot to client")
    case .bytes(let bytes): unsent = bytes[...]
    case .digest(let digest):
      finish(digest)
      return .done
    }
    return .ready
  }

  private func sendChunk() -> SendProgress {
    guard call.exchange.canSend else { return .blocked }
    lastProgress = loop.now
    let chunk: Bytes = Bytes(unsent.prefix(Limits.Snapshot.chunkBytes))
    unsent = unsent.dropFirst(chunk.count)
    sentBytes += Int64(chunk.count)
    call.send(SnapshotResponse(remainingBytes: UInt64(imageBytes - sentBytes), blob: chunk, version: version))
    return .ready
  }

  private func finish(_ digest: Bytes) {
    call.send(SnapshotResponse(blob: digest, version: version))
    call.finish()
    metrics.backendSnapshot.observe(loop.now - began)
    logSize("successfully sent database snapshot to client")
  }

  private func logSize(_ event: String) {
    let bytes = imageBytes
    let size = sizeText(bytes)
    log(
      .info, "\(event) \(size) [\(bytes) bytes]",
      zap: ZapLine(.info, event, LogField("total-bytes", .integer(bytes)), LogField("size", size)))
  }
}
