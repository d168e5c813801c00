import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdTelemetry
import EtcdWire

/// One store that a leader is pushing to this member. It outlives the connections of a stream's parts.
///
/// The sender is no faster than the disk: the bytes of an image count as consumed when they are written, and a part is acknowledged when few
/// enough wait for the thread.
final class Reception {
  /// Its v2 tree may be large, so it is dropped at the end.
  private var message: RaftMessage
  /// The last part that was accepted; nil for an image.
  private(set) var label: PartLabel?
  /// Set at the end. The sender may still ask for it, if the last reply was lost.
  private(set) var outcome: Result<Void, TransferFailure>?
  /// It holds this reception.
  private unowned let receiver: PushReceiver
  private let thread: ReceivingThread = ReceivingThread()
  /// The request that has no reply yet.
  private var waiting: Exchange?
  private var unwrittenPieces: Int = 0
  private var isComplete: Bool = false
  /// Starts the thread.
  private var delay: Timer?
  private var silence: Timer?

  init(
    _ message: RaftMessage, _ label: PartLabel?, _ exchange: Exchange, after pause: TimeSpan,
    _ receiver: PushReceiver
  ) {
    (self.message, self.label, waiting, self.receiver) = (message, label, exchange, receiver)
    delay = Timer(receiver.member.loop, after: pause) { [weak self, size = exchange.headers.storeBytes] in
      self?.start(sizeBytes: size)
    }
    silence = Timer(receiver.member.loop) { [weak self] in
      if let self, unwrittenPieces == 0, !isComplete { cancel() }
    }
    reply()
  }

  deinit { thread.cancel() }

  private func start(sizeBytes: Int64?) {
    let (completions, began) = (receiver.member.completions, receiver.member.loop.now)
    receiver.host.beganReceiving(message)
    let job = ReceivingThread.Job(
      snapshot: message.snapshot, encoding: label == nil ? .image : .stream, sizeBytes: sizeBytes,
      awaitedIndexes: receiver.host.unappliedIndexes)
    thread.start(
      job, receiver.destination, wrote: completions.sender { [weak self] in self?.wrote(bytes: $0) },
      ended: completions.sender { [weak self] in self?.ended($0, began: began) })
  }

  /// Bytes have arrived, or have been written.
  func noteProgress() { silence?.once(after: Limits.Transfer.resumeTime * 2) }

  func add(_ piece: Bytes) {
    guard outcome == nil else { return }
    unwrittenPieces += 1
    thread.post(.bytes(piece))
  }

  func finish() {
    isComplete = true
    thread.post(.end(supersedesOwnStore: receiver.host.isSuperseded(by: message)))
  }

  /// Returns false if the part is neither the next one nor a repetition of the last.
  func add(_ part: Bytes, number: Int, _ exchange: Exchange) -> Bool {
    if outcome == nil, let last = label?.number, number != last {
      guard number == last + 1, !isComplete, unwrittenPieces <= Limits.Snapshot.bufferedParts else {
        return false
      }
      label?.number = number
      add(part)
      if StoreStreamWriter.isLast(part) { finish() }
    }
    // The sender has given up on an earlier request for the same part.
    Swift.exchange(&waiting, with: exchange)?.respond(408)
    reply()
    return true
  }

  /// Gives the store up. `outcome` is set when its files are removed.
  func cancel() {
    thread.cancel()
    if delay?.isRunning == true { delay?.once(after: .zero) }
  }

  private func wrote(bytes: Int) {
    unwrittenPieces -= 1
    if label == nil { waiting?.consumed(bytes) }
    reply()
  }

  private func ended(_ result: ReceivingThread.Outcome, began: Instant) {
    (outcome, silence) = (result.map { _ in }, nil)
    thread.cancel()
    receiver.ended(message, result, took: receiver.member.loop.now - began)
    message.snapshot.data = nil
    reply()
  }

  private func reply() {
    noteProgress()
    switch outcome {
    case nil where label == nil || isComplete || unwrittenPieces > Limits.Snapshot.bufferedParts: break
    case nil, .success?: waiting.take()?.respond(204, receiver.host.replyHeaders)
    case .failure(let failure)?:
      guard let exchange = waiting.take() else { return }
      PlainText.reply(
        exchange, failure.kind == .noSpace ? TransferProtocol.noSpace : 500,
        "failed to save incoming database snapshot: \(failure)\n", receiver.host.replyHeaders)
    }
  }
}
