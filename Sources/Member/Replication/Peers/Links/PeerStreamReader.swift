import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdRaft
import EtcdReplica
import EtcdTLS
import EtcdTransport

/// A stream that this member opens to receive another member's messages. After a failure it is opened again.
/// As etcd 3.4: etcdserver/api/rafthttp/stream.go, streamReader.
final class PeerStreamReader: PeerCallOwner {
  private unowned let peer: Peer
  private let kind: PeerStreamKind
  private var decoder: PeerStreamDecoder
  private var call: PeerCall?
  private var status = 0
  /// The cluster ID in the reply's header.
  private var remoteClusterID: String = ""
  private var reason = Bytes()
  private(set) var isOpen = false
  private var again: Timer?
  /// When the last series of quick attempts began. See `quickPause`.
  private var lostAt: Instant?
  /// For attempts that reach the peer and are rejected.
  private(set) var backoff: Backoff = Backoff(
    from: Limits.Peer.dialInterval, upTo: Limits.Peer.refusedDialInterval)

  init(_ peer: Peer, _ kind: PeerStreamKind) {
    self.peer = peer
    self.kind = kind
    decoder = PeerStreamDecoder(kind, from: peer.id, to: peer.transport.identity.id)
  }

  func start() {
    guard call == nil else { return }
    let identity = peer.transport.identity
    var headers = peer.transport.linkHeaders
    headers.add("x-raft-to", peer.id.hex)
    decoder = PeerStreamDecoder(kind, from: peer.id, to: identity.id)
    status = 0
    reason = []
    let url = peer.url
    let request = Request(
      "GET", "/raft/stream/\(kind.rawValue)/\(identity.id.hex)", at: url, headers: headers)
    call = PeerCall(
      peer.transport.dialer, url, request, timeout: nil, readTimeout: peer.transport.readTimeout, owner: self)
  }

  /// It has a call, and no reply from a holder of the join secret.
  var isUnproven: Bool { call?.isProven == false }

  func stop() {
    again = nil
    call?.cancel()
    call = nil
    isOpen = false
  }

  func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList) {
    self.status = status
    remoteClusterID = headers["x-etcd-cluster-id"] ?? ""
    // A stale record may lead to another member or cluster.
    if status != 200 { call.avoidAddress() }
    switch status {
    case 200:
      guard PeerIdentity.supportsStreams(headers["x-server-version"]) else {
        return fail("the stream type is unsupported by version \(headers["x-server-version"] ?? "")")
      }
      if PeerIdentity.isUnsupported(headers) { return fail(LinkObstacle.unsupportedReleaseText) }
      guard peer.transport.histories.admitsReply(headers, from: peer.id, isProven: call.isProven) else {
        return fail(LinkObstacle.otherHistoryText)
      }
      isOpen = true
      backoff.reset()
      peer.transport.noteRelease(of: peer.id, headers)
      peer.streamOpened(kind)
    case 410 where peer.transport.identity.isOfCluster(headers):
      peer.transport.histories.noteRefusal(headers, from: peer.id, isProven: call.isProven)
      peer.transport.input.peerSaysRemoved()
    case 412: peer.transport.histories.noteRefusal(headers, from: peer.id, isProven: call.isProven)
    default: break  // the body has the reason
    }
  }

  func peerCallBody(_ call: PeerCall, _ bytes: ByteSpan) {
    guard isOpen else {
      if reason.count < 256 { reason.append(contentsOf: bytes.prefix(256)) }
      return
    }
    let transport = peer.transport
    peer.heardAt = transport.dialer.loop.now
    transport.received(bytes.count, from: peer.id)
    do throws(PeerFrameError) {
      try decoder.receive(bytes) { transport.input.peerReceived($0, from: peer.id) }
    } catch {
      transport.receiveFailed(from: peer.id)
      fail("\(error)")
    }
  }

  func peerCallEnded(_ call: PeerCall, failure: String?) {
    if isOpen || failure != nil { return fail(failure ?? "EOF") }
    let text = String(utf8: reason).split(separator: "\n").first.map { String($0) } ?? ""
    if LinkObstacle(reason: text) == .otherCluster {
      peer.transport.warnings.refusedByOtherCluster(peer.id, clusterID: remoteClusterID)
      return fail(LinkObstacle.otherClusterText)
    }
    if LinkObstacle(reason: text) == .otherHistory { return fail(LinkObstacle.otherHistoryText) }
    fail("unexpected http status \(status)\(text.isEmpty ? "" : ": \(text)")")
  }

  func fail(_ reason: String) {
    let isRefused = call?.isRefused ?? false
    let rejection = call?.rejection
    let pause: TimeSpan? = quickPause(now: peer.transport.dialer.loop.now)
    if isOpen { peer.streamLost(kind) } else { call?.avoidAddress() }
    stop()
    peer.streamFailed(kind, reason, isRefused: isRefused, isRejected: rejection != nil)
    if let pause, peer.obstacle == nil { return start(after: pause) }
    guard rejection != nil || peer.obstacle != nil || isRefusedByPeer else {
      backoff.reset()
      return start(after: Limits.Peer.dialInterval)
    }
    start(after: backoff.failed(at: peer.transport.dialer.loop.now, isRefusal: needsOperator(rejection)))
  }

  private var isRefusedByPeer: Bool { status == 412 || status == PeerGate.closedStatus }

  /// A series has about six attempts, so a flapping link is dialed about twice as often as without them.
  private static var quickSeriesInterval: TimeSpan { Limits.Peer.dialInterval * 5 }

  /// After a stream from the leader breaks, a refused connection starts the election, so the first attempts follow quickly, with exponential
  /// backoff. One is not enough: an exiting process may close its listener last.
  private func quickPause(now: Instant) -> TimeSpan? {
    guard peer.transport.input.replica.node.lead == peer.id.rawValue else { return nil }
    if isOpen, lostAt.map({ now - $0 > Self.quickSeriesInterval }) ?? true { lostAt = now }
    guard let lostAt, (now - lostAt) * 2 < Limits.Peer.dialInterval else { return nil }
    return max(now - lostAt, .milliseconds(1))
  }

  /// The reason for earlier rejections may be gone.
  func retrySoon() {
    guard backoff.attempts > 0 else { return }
    backoff.reset()
    if again != nil { start(after: Limits.Peer.dialInterval) }
  }

  /// A handshake that merely breaks off may be due to overload. Members resolve many conflicts of histories by themselves, from the
  /// statements that these attempts exchange.
  private func needsOperator(_ rejection: ConnectionFailure?) -> Bool {
    if let obstacle = peer.obstacle { return LinkObstacle(reason: obstacle) != .otherHistory }
    if case .tls(let error) = rejection { return error.cause != .other }
    return isRefusedByPeer
  }

  private func start(after pause: TimeSpan) {
    again = Timer(peer.transport.dialer.loop, after: pause) { [weak self] in
      self?.again = nil
      self?.start()
    }
  }
}
