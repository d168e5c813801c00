import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdReplica
import EtcdTelemetry
import EtcdWire

/// Answers the requests of a `StorePull`: first the Raft snapshot, then the store. It outlives their connections.
package final class StoreOffer {
  /// Nil once everything has been read, or the offer has ended.
  private var store: OutgoingStore?
  /// The part that was requested last. Nil for an image, which one reply carries.
  private var label: PartLabel?
  /// That part once it is ready. It is kept until the next one is requested, because its reply may be lost.
  private var part: Bytes?
  /// The request whose reply is not complete.
  private var exchange: Exchange?
  private var headers: HeaderList
  private var lastProgress: Instant
  private var expiry: Timer?
  private let loop: EventLoop
  private let log: Log

  /// Answers the first request.
  package init(_ state: CapturedState, _ exchange: Exchange, headers: HeaderList, _ member: MemberContext) {
    let label = exchange.headers["accept"] == TransferProtocol.streamType ? PartLabel(exchange.headers) : nil
    let store = OutgoingStore(state, label == nil ? .image : .stream, member)
    (self.store, self.exchange, self.headers) = (store, exchange, headers)
    (loop, log, lastProgress) = (member.loop, member.log, member.loop.now)
    part = state.snapshot.encoded()
    if let label {
      self.label = label
      self.headers.add("content-type", TransferProtocol.streamType)
      self.headers.add(TransferProtocol.sizeHeader, String(store.sizeBytes))
      self.headers.add(TransferProtocol.idHeader, label.transfer)
    }
    store.onReady = { [weak self] in self?.advance() }
    expiry = Timer(loop) { [weak self] in self?.cancel() }
    advance()
  }

  /// Whether a request asks for a further part, instead of beginning a transfer.
  package static func isContinuation(_ exchange: Exchange) -> Bool {
    PartLabel(exchange.headers)?.number ?? 0 != 0
  }

  /// False once the store has been sent, or if the receiver seems to have gone.
  package var isBusy: Bool {
    store != nil && (exchange?.connection != nil || loop.now - lastProgress < Limits.Transfer.stallTime)
  }

  /// Answers the request for a further part. Returns false if this offer does not have that part.
  package func serve(_ exchange: Exchange) -> Bool {
    guard let wanted = PartLabel(exchange.headers), let label, wanted.transfer == label.transfer else {
      return false
    }
    if wanted.number != label.number {
      guard wanted.number == label.number + 1, part != nil, store != nil else { return false }
      (self.label, part) = (wanted, nil)
    }
    // The receiver has given up on an earlier request for the same part.
    Swift.exchange(&self.exchange, with: exchange)?.respond(408)
    advance()
    return true
  }

  /// Call it when a reply has drained.
  package func advance() {
    guard let exchange else { return }
    lastProgress = loop.now
    expiry?.once(after: Limits.Transfer.resumeTime * 2)
    do throws(TransferFailure) { try label == nil ? sendImage(exchange) : sendPart(exchange) } catch {
      log(.error, "the state cannot be sent: \(error)")
      if label != nil, let exchange = self.exchange.take() { PlainText.reply(exchange, 500, "\(error)\n") }
      cancel()
    }
  }

  /// Call it when the connection of a request is lost.
  package func lost(_ exchange: Exchange) {
    guard self.exchange === exchange else { return }
    self.exchange = nil
    if label == nil { cancel() }
  }

  /// Sends nothing more, and releases the view of the store.
  package func cancel() {
    (store, label, part) = (nil, nil, nil)
    exchange.take()?.reset(.cancel)
  }

  private func sendPart(_ exchange: Exchange) throws(TransferFailure) {
    if part == nil, case .element(let next)? = try store?.next() {
      part = next
      if StoreStreamWriter.isLast(next) { store = nil }
    }
    guard let part else { return }
    self.exchange = nil
    exchange.respond(200, headers, body: Frames.head(of: part) + part)
  }

  private func sendImage(_ exchange: Exchange) throws(TransferFailure) {
    if let snapshot = part.take() {
      exchange.sendHeaders(200, headers)
      exchange.send(Frames.head(of: snapshot) + snapshot)
    }
    while exchange.canSend, let store {
      switch try store.next() {
      case .pending: return
      case .element(let piece): exchange.send(piece)
      case .end:
        (self.store, self.exchange) = (nil, nil)
        exchange.finish()
      }
    }
  }
}
