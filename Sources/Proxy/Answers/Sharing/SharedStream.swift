import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdInternalClient
import EtcdUpstream
import EtcdWire

/// A stream to a member that many clients share. When it breaks it is opened again, at any member that is connected.
///
/// Subclasses send their requests on it and decide what a broken stream means for their clients.
class SharedStream: RoutedRequest, CallHandler {
  /// Why a stream is not there.
  enum Loss {
    /// No member could be reached.
    case unreachable(RPCStatus)
    /// The connection to the member was lost, or another member has to serve the stream.
    case disconnected(RPCStatus)
    /// The member ended the stream with this status.
    case ended(RPCStatus)
  }

  let link: ClusterLink
  let lane: Lane = .calls
  let requiresLeader: Bool
  private let path: String
  private var call: Call?
  /// Set while the stream is open, or waits for a member.
  private(set) var route: MemberRoute?
  /// Not `--max-recv-bytes`: one long event would stop the watches of all clients.
  private var replies: GRPCDeframer
  private var retryTimer: Timer?
  private var lastAttempt: Instant = Instant(nanoseconds: 0)

  /// - Parameter requiresLeader: the member ends the stream when it knows no leader.
  init(_ link: ClusterLink, _ path: String, requiresLeader: Bool) {
    self.link = link
    self.path = path
    self.requiresLeader = requiresLeader
    replies = GRPCDeframer(limit: Limits.Client.receiveBytes)
  }

  // MARK: For subclasses

  /// Somebody has a use for the stream.
  var isNeeded: Bool { true }
  /// See `CertificateName`.
  var isMarkedAnonymous: Bool { false }
  /// The stream is open: sends what waits for it.
  func opened() {}
  /// A message from the member, valid during the call.
  func received(_ message: ByteSpan) {}
  func lost(_ loss: Loss) {}
  /// `canSend` was false, and is true again.
  func drained() {}
  var expectedReply: ExpectedReply? { nil }
  var mitigation: Mitigation? { nil }
  /// Continues at another member.
  func move() {}

  final var isOpen: Bool { call != nil }

  /// The stream is open, and the member has taken most of what was sent.
  final var canSend: Bool { call?.canSend ?? false }

  final func send(_ message: some WireMessage) { call?.sendMessage(message.encoded()) }

  final func openStream() {
    guard route == nil, retryTimer == nil else { return }
    lastAttempt = link.loop.now
    route = MemberRoute(link.members, wait: .forProxy)
    route?.send(self)
  }

  final func openStreamLater() {
    guard retryTimer == nil else { return }
    let pause: TimeSpan = max(.zero, lastAttempt + Limits.GRPCProxy.streamRetryInterval - link.loop.now)
    retryTimer = Timer(link.loop, after: pause) { [weak self] in
      guard let self else { return }
      retryTimer = nil
      if isNeeded { openStream() }
    }
  }

  final func closeStream() {
    retryTimer = nil
    route.take()?.end()
    call.take()?.cancel()
  }

  /// Opens the stream again at once, preferably at another member.
  final func reopenStream() {
    call.take()?.cancel()
    route?.restart()
  }

  /// Moves the stream if its member has left the cluster.
  final func leaveFormerMember() { if call != nil, route?.pool?.retiredAt != nil { move() } }

  private func lose(_ loss: Loss) {
    closeStream()
    lost(loss)
  }

  // MARK: The member

  final func open(on connection: UpstreamConnection) -> Bool {
    guard isNeeded else {
      closeStream()
      return true
    }
    var metadata: HeaderList = ["client-api-version": etcdAPIVersion]
    if requiresLeader { metadata.add("hasleader", "true") }
    // So a member knows that the renewals are not this proxy's own.
    link.members.via.add(to: &metadata)
    if isMarkedAnonymous { CertificateName.disclaim(&metadata, target: nil) }
    call = connection.open(path, timeout: nil, metadata: metadata, self)
    guard call != nil else { return false }
    replies = GRPCDeframer(limit: Limits.Client.receiveBytes)
    opened()
    return true
  }

  final func refused(_ refusal: MemberRoute.Refusal) { lose(.unreachable(refusal.status)) }

  final func callBody(_ call: Call, _ bytes: ByteSpan) {
    call.consumed(bytes.count)
    guard call === self.call else { return }
    if let refusal = replies.read(bytes, { received($0) }) { lose(.ended(refusal)) }
  }

  final func callDrained(_ call: Call) { if call === self.call { drained() } }

  final func callEnded(_ call: Call) {
    guard call === self.call else { return }
    let status = RPCStatus(call.grpcStatus)
    lose(route?.mayTryAnother(after: status.message) == true ? .disconnected(status) : .ended(status))
  }

  final func callFailed(_ call: Call, _ failure: CallFailure) {
    if call === self.call { lose(.disconnected(RPCStatus(failure))) }
  }
}
