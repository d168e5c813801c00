import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdStorage
import EtcdTransport
import EtcdWire

/// Sends a snapshot to a member that is too far behind: the Raft message, then the store as a bbolt image.
/// For Go members and earlier releases. A thread reads a frozen view of the store at the receiver's speed, so writes go on meanwhile.
/// As etcd 3.4: etcdserver/api/rafthttp/snapshot_sender.go.
final class SnapshotSender: OutgoingSnapshot, PeerCallOwner {
  let message: RaftMessage
  private var pieces: BackgroundSequence<ImagePiece>?
  private unowned let transport: PeerTransport
  private var call: PeerCall?
  private var status = 0
  private var reason = Bytes()
  private var isSent = false
  private var done: ((String?) -> Void)?
  private let patience: TimeSpan
  private var sentBytes: Int = 0
  private lazy var silence: Timer = Timer(transport.dialer.loop) { [weak self] in self?.fail(Self.silent) }
  /// The reason of a snapshot that made no progress in time.
  static let silent: String = "the member does not answer"

  /// - Parameter patience: how long the receiver may neither read nor reply. It grows with the bytes that the receiver has to save.
  /// - Parameter done: called with nil when the receiver has everything, else with the reason. Never called from inside `init`.
  init(
    _ message: RaftMessage, _ view: any FrozenView, _ transport: PeerTransport, _ completions: Completions,
    to url: EndpointURL,
    patience: TimeSpan,
    done: @escaping (String?) -> Void
  ) {
    self.message = message
    self.transport = transport
    self.patience = patience
    self.done = done
    pieces = BackgroundSequence(completions, SnapshotWriter(view, sentWith: message.snapshot).pieces()) {
      [unowned self] in resume()
    }
    var headers = transport.linkHeaders
    headers.add("content-type", "application/octet-stream")
    let request = Request(
      "POST", "/raft/snapshot", at: url, headers: headers,
      body: .streamed)
    call = PeerCall(transport.dialer, url, request, timeout: nil, owner: self)
    silence.once(after: patience + transport.dialer.dialTimeout)
  }

  func linkWasLost() { fail("the link was lost") }

  private func fail(_ reason: String) {
    call?.cancel()
    end(reason)
  }

  func stop() {
    done = nil
    call?.cancel()
    (call, pieces) = (nil, nil)
  }

  // MARK: The body

  func peerCallDrained(_ call: PeerCall) { resume() }

  private func resume() {
    guard !isSent, let call, call.canSend else { return }
    do throws(BoltError) { try step(call) } catch { return fail("the store cannot be read: \(error)") }
    silence.once(
      after: patience + .milliseconds(Int64(sentBytes / (Limits.Peer.snapshotBytesPerSecond / 1_000))))
  }

  private func step(_ call: PeerCall) throws(BoltError) {
    while call.canSend, case .element(let piece)? = try pieces?.next() {
      switch piece {
      case .counting: break
      case .counted(let bytes): sendMessage(imageBytes: bytes, call)
      case .bytes(let bytes):
        transport.sent(bytes.count, to: MemberID(message.to))
        call.send(bytes)
        sentBytes += bytes.count
      case .digest:
        isSent = true
        return call.finish()
      }
    }
  }

  private func sendMessage(imageBytes: Int64, _ call: PeerCall) {
    transport.log(
      .info,
      "start to send database snapshot [index: \(message.snapshot.metadata.index), size: \(imageBytes) bytes] "
        + "to member \(MemberID(message.to).hex)...")
    var head = ByteWriter()
    head.append(bigEndian: UInt64(message.encodedSize))
    message.append(to: &head)
    call.send(head.withUnsafeBytes { Bytes($0) })
    sentBytes += head.count
  }

  // MARK: The reply

  func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList) { self.status = status }

  func peerCallBody(_ call: PeerCall, _ bytes: UnsafeRawBufferPointer) {
    if reason.count < 256 { reason.append(contentsOf: bytes.prefix(256)) }
  }

  func peerCallEnded(_ call: PeerCall, failure: String?) {
    if let failure { return end(failure) }
    if status == 204 { return end(nil) }
    end("unexpected http status \(status): \(String(utf8: reason).split(separator: "\n").first ?? "")")
  }

  private func end(_ failure: String?) {
    (call, pieces) = (nil, nil)
    done.take()?(failure)
  }
}
