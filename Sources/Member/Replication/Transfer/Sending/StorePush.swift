import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdTransport
import EtcdWire

/// What a `StorePush` needs from the leader's network.
package protocol PushOwner: AnyObject {
  /// The receiver's current address. Throws if the transfer has lost its purpose.
  func destination(of message: RaftMessage) throws(TransferFailure) -> EndpointURL
  var pushHeaders: HeaderList { get }
  func pushed(bytes: Int, to receiver: MemberID)
  /// The last event. `failure` is nil if the receiver has saved the store.
  func pushEnded(_ push: StorePush, failure: TransferFailure?)
}

/// Sends Raft's snapshot message and the store to a follower. Dropping it ends the transfer without an event.
/// As etcd 3.4: etcdserver/api/rafthttp/snapshot_sender.go.
package final class StorePush {
  package let message: RaftMessage
  package let began: Instant
  private let store: OutgoingStore
  /// It holds this push.
  private unowned let owner: any PushOwner
  private let dialer: PeerCall.Dialer
  private let patience: TimeSpan
  private let log: Log
  private var request: TransferCall?
  private var timer: Timer?
  private var position: Resumption
  /// Of a stream: the part that is not acknowledged yet. Of an image: the bytes that are held back.
  private var unsent: Bytes = []
  private var sentBytes: Int = 0
  private var isAllSent: Bool = false

  /// - Parameter patience: how long the receiver may take to react to the beginning of the transfer.
  package init(
    _ message: RaftMessage, _ store: OutgoingStore, owner: any PushOwner, _ dialer: PeerCall.Dialer,
    patience: TimeSpan, log: Log
  ) {
    (self.message, self.store, self.owner, self.dialer, self.log) = (message, store, owner, dialer, log)
    (self.patience, began) = (patience + dialer.dialTimeout, dialer.loop.now)
    position = Resumption(of: "the database snapshot to member \(MemberID(message.to).hex)", log: log)
    store.onReady = { [weak self] in self?.advance() }
    guard store.encoding == .stream else { return }
    unsent = message.encoded()
    logStart()
    advance(after: .zero)
  }

  package var receiver: MemberID { MemberID(message.to) }

  package func linkWasLost() { request?.linkWasLost() }

  private func advance() {
    do throws(TransferFailure) {
      let url = try owner.destination(of: message)
      try store.encoding == .stream ? sendPart(to: url) : sendImage(to: url)
    } catch { end(error) }
  }

  private func advance(after delay: TimeSpan) {
    timer = Timer(dialer.loop, after: delay) { [weak self] in self?.advance() }
  }

  private func end(_ failure: TransferFailure?) {
    (request, timer, store.onReady) = (nil, nil, {})
    owner.pushEnded(self, failure: failure)
  }

  private var headers: HeaderList {
    var headers = owner.pushHeaders
    headers.add("content-type", TransferProtocol.binaryType)
    return headers
  }

  private func logStart() {
    log(
      .info,
      "start to send database snapshot [index: \(message.snapshot.metadata.index), size: \(store.sizeBytes) bytes] "
        + "to member \(receiver.hex)...")
  }

  // MARK: A stream

  private func sendPart(to url: EndpointURL) throws(TransferFailure) {
    guard request == nil, timer?.isRunning != true else { return }
    if unsent.isEmpty {
      guard case .element(let part) = try store.next() else { return }
      (unsent, isAllSent) = (part, StoreStreamWriter.isLast(part))
    }
    var headers = headers
    position.label.add(to: &headers)
    headers.add(TransferProtocol.sizeHeader, String(store.sizeBytes))
    owner.pushed(bytes: unsent.count, to: receiver)
    request = TransferCall(
      dialer, url, Request("POST", TransferProtocol.partPath, at: url, headers: headers, body: .bytes(unsent)),
      reusesConnection: true,
      stallTime: position.label.number == 0 ? patience : max(patience, position.stallTime)
    ) { [weak self] in self?.partEnded($0) }
  }

  private func partEnded(_ failure: TransferFailure?) {
    request = nil
    if let failure {
      guard position.retries(after: failure, now: dialer.loop.now) else { return end(failure) }
      return advance(after: Limits.Transfer.resumeInterval)
    }
    position.advance()
    unsent = []
    isAllSent ? end(nil) : advance(after: .zero)
  }

  // MARK: An image

  /// Go etcd closes a silent connection. So this one is opened only after the store has been counted, and the end of each piece is held
  /// back, to be sent byte by byte if the disk delays the next piece.
  private func sendImage(to url: EndpointURL) throws(TransferFailure) {
    guard let request else {
      if case .element(let first) = try store.next() { beginImage(with: first, to: url) }
      return
    }
    while !isAllSent, request.call?.canSend == true {
      if unsent.count > Limits.Transfer.keepaliveBytes {
        send(bytes: unsent.count - Limits.Transfer.keepaliveBytes)
        continue
      }
      switch try store.next() {
      case .pending: return
      case .element(let piece): unsent += piece
      case .end: finishImage(request)
      }
    }
  }

  private func beginImage(with first: Bytes, to url: EndpointURL) {
    logStart()
    let encoded = message.encoded()
    unsent = Frames.head(of: encoded) + encoded + first
    request = TransferCall(
      dialer, url, Request("POST", TransferProtocol.imagePath, at: url, headers: headers, body: .streamed),
      reusesConnection: false, stallTime: patience
    ) { [weak self] in self?.end($0) }
    request?.onDrained = { [weak self] in self?.advance() }
    timer = Timer(dialer.loop, every: Limits.Transfer.keepaliveInterval) { [weak self] in
      if let self, !unsent.isEmpty, request?.call?.canSend == true { send(bytes: 1) }
    }
  }

  private func send(bytes count: Int) {
    request?.call?.send(Bytes(unsent.prefix(count)))
    unsent.removeFirst(count)
    owner.pushed(bytes: count, to: receiver)
    sentBytes += count
    // An image cannot be resumed, so it waits for as long as a stream would keep trying.
    if sentBytes > Limits.Transfer.partBytes.lowerBound {
      request?.stallTime = patience + Limits.Transfer.resumeTime
    }
  }

  private func finishImage(_ request: TransferCall) {
    send(bytes: unsent.count)
    isAllSent = true
    request.call?.finish()
    request.stallTime = request.stallTime + .seconds(Int64(sentBytes / Limits.Transfer.savedBytesPerSecond))
  }
}
