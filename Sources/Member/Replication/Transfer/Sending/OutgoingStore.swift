import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdPlatform
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

/// The sending end of every transfer. A thread encodes a frozen view of the store, and verifies it against its checksums, as fast as the
/// pieces are taken. Writes go on meanwhile.
package final class OutgoingStore {
  let encoding: StoreEncoding
  private let snapshot: RaftSnapshot
  /// Approximate for a stream. For an image it is exact once the first piece is ready.
  private(set) var sizeBytes: Int64
  /// Called when `next` may have a result again.
  var onReady: () -> Void = {}
  private let metrics: Metrics
  private let loop: EventLoop
  private var pieces: BackgroundSequence<ImagePiece>?
  /// The size of the next parts of a stream, which the thread reads.
  private let partBytes: AtomicCount = AtomicCount()
  private var lastPiece: (bytes: Int, takenAt: Instant)?
  private var unpacedBytes: Int = 0
  private var syncTimes: TimeCounts
  private var pause: Timer?

  /// - Parameter isStamped: an image gets checksums. That takes a second pass over all values, and Go etcd ignores them.
  package init(
    _ state: CapturedState, _ encoding: StoreEncoding, isStamped: Bool = true, _ member: MemberContext
  ) {
    (self.encoding, snapshot, metrics, loop) = (encoding, state.snapshot, member.metrics, member.loop)
    sizeBytes = member.stateMachine.backend.sizeInUseBytes
    syncTimes = metrics.syncTimes
    partBytes.add(Limits.Transfer.partBytes.lowerBound)
    pieces = BackgroundSequence(member.completions, producer(state.view, isStamped: isStamped)) { [weak self] in
      self?.onReady()
    }
  }

  private func producer(_ view: any FrozenView, isStamped: Bool) -> BackgroundSequence<ImagePiece>.Producer {
    if encoding == .image {
      return (isStamped ? SnapshotWriter(view, sentWith: snapshot) : SnapshotWriter(view)).pieces()
    }
    let writer = StoreStreamWriter(view, sentWith: snapshot)
    return { [partBytes] () throws(BoltError) in try writer.nextPart(bytes: partBytes.value).map { .bytes($0) }
    }
  }

  /// The next part of a stream, or the next bytes of an image.
  func next() throws(TransferFailure) -> BackgroundSequence<Bytes>.Step {
    guard pause?.isRunning != true, let pieces else { return .pending }
    do throws(BoltError) {
      while true {
        switch try pieces.next() {
        case .pending: return .pending
        case .end: return .end
        case .element(.counting), .element(.digest): break
        case .element(.counted(let bytes)): sizeBytes = bytes
        case .element(.bytes(let bytes)):
          adaptPartSize(taking: bytes.count)
          pace(taking: bytes.count)
          return .element(bytes)
        }
      }
    } catch { throw TransferFailure("the store cannot be read: \(error)") }
  }

  /// A part is taken when the previous one has arrived, which shows the speed of the link.
  private func adaptPartSize(taking bytes: Int) {
    let bounds = Limits.Transfer.partBytes
    guard let last = exchange(&lastPiece, with: (bytes, loop.now)), last.bytes >= bounds.lowerBound else {
      return
    }
    let rate = Double(last.bytes) / max(0.001, (loop.now - last.takenAt).seconds)
    let size = min(max(Int(rate * Limits.Transfer.partTime.seconds), bounds.lowerBound), bounds.upperBound)
    partBytes.add(size - partBytes.value)
  }

  /// The transfer competes with the WAL for the disk, so it pauses when the WAL's fsyncs, and with them all writes, are getting slow.
  private func pace(taking bytes: Int) {
    unpacedBytes += bytes
    guard unpacedBytes >= Limits.Transfer.partBytes.upperBound else { return }
    unpacedBytes = 0
    let current = metrics.syncTimes
    let slowest = current.percentile(1, since: exchange(&syncTimes, with: current))
    guard slowest > Limits.Transfer.tolerableSyncTime else { return }
    pause = Timer(loop, after: min(slowest, Limits.Transfer.longestPause)) { [weak self] in self?.onReady() }
  }
}
