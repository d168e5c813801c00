import EtcdBase
import EtcdCompression

/// The body of a reply that many exchanges send. A connection keeps only its position in the body, and takes the next piece when its
/// socket and its flow-control window have space, so a client that does not read costs at most one piece.
///
/// The body counts once in the `ByteBudget`, for as long as any connection has part of it left to send.
package final class SharedBody {
  package let bytes: Bytes
  private var readerCount: Int = 0
  /// Set while the body is counted.
  private var budget: ByteBudget?

  package init(_ bytes: Bytes) { self.bytes = bytes }

  /// Call it once the new reader is in place, because exceeding the budget may end any call.
  func count(in budget: ByteBudget) {
    guard self.budget == nil, readerCount > 0 else { return }
    self.budget = budget
    budget.changeShared(by: countedBytes(in: budget))
  }

  /// A single reply is sent however large it is.
  private func countedBytes(in budget: ByteBudget) -> Int { min(bytes.count, budget.tightBytes) }

  /// The position of one reply in the body.
  final class Reader {
    private let body: SharedBody
    private(set) var remainingBytes: Int
    private var progress: ProgressWatch = ProgressWatch()

    init(_ body: SharedBody) {
      self.body = body
      remainingBytes = body.bytes.count
      body.readerCount += 1
    }

    deinit {
      body.readerCount -= 1
      if body.readerCount == 0, let budget = body.budget.take() {
        budget.changeShared(by: -body.countedBytes(in: budget))
      }
    }

    /// The part of the body's memory for which this reply is responsible.
    var shareBytes: Int { body.bytes.count / body.readerCount }

    /// True if the client has stopped reading, and ending its reply would free memory that others wait for. Ask at regular intervals.
    func isInTheWay(at now: Instant) -> Bool {
      // Taking a few bytes now and then is no progress.
      let frames: UInt64 = UInt64(remainingBytes / Limits.HTTP2.frameBytes)
      return progress.isStalled(frames, for: Limits.Connection.stalledSharedBodyTime, at: now)
        && body.budget?.isFullOfSharedBodies == true && shareBytes > Limits.Connection.smallestSharedPieceBytes
    }

    /// Offers the unsent bytes to `take`, which returns how many it has taken from their start.
    func read(_ take: (ByteSpan) -> Int) {
      let start: Int = body.bytes.count - remainingBytes
      let taken: Int = body.bytes.withSpan { take($0.extracting(start...)) }
      assert(taken >= 0 && taken <= remainingBytes)
      remainingBytes -= taken
    }
  }
}
