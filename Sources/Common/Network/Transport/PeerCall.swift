import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS

/// Receives the events of a call to another member.
package protocol PeerCallOwner: AnyObject {
  /// The head of the reply arrived.
  func peerCallBegan(_ call: PeerCall, status: Int, headers: HeaderList)
  func peerCallBody(_ call: PeerCall, _ bytes: ByteSpan)
  /// More of the request's body may be sent.
  func peerCallDrained(_ call: PeerCall)
  /// The last event. `failure` is nil after a whole reply.
  func peerCallEnded(_ call: PeerCall, failure: String?)
}

extension PeerCallOwner {
  package func peerCallDrained(_ call: PeerCall) {}
}

/// One HTTP/1.1 request to another member.
///
/// Streams and snapshots have a connection of their own, and short requests may use an idle one. If that turns out to be broken, only a
/// GET is sent again. Any other request may have been executed, so its owner gets the failure.
///
/// While the own `PeerGate` is open, a request that a closed gate has refused is sent again with the secret, unless its body is streamed.
package final class PeerCall {
  /// Shared by all calls to one member.
  package struct Dialer {
    package let loop: EventLoop
    package let resolver: Resolver
    package let tls: TLSContext?
    package let gate: PeerGate?
    package let dialTimeout: TimeSpan
    /// The local address; nil for the system's choice.
    package let source: SocketAddress?
    package let idle: IdleConnections

    package init(
      loop: EventLoop, resolver: Resolver, tls: TLSContext?, gate: PeerGate? = nil, dialTimeout: TimeSpan,
      source: SocketAddress? = nil
    ) {
      self.source = source
      self.loop = loop
      self.resolver = resolver
      self.tls = tls
      self.gate = gate
      self.dialTimeout = dialTimeout
      idle = IdleConnections(loop)
    }

    fileprivate func usesSecret(_ connection: OutgoingConnection) -> Bool {
      gate != nil && connection.tls === gate?.client
    }

    /// Prefers a proven connection, which a closed gate will not refuse.
    fileprivate func takeIdle(for url: EndpointURL) -> OutgoingConnection? {
      if let proven = idle.remove(for: url, where: usesSecret) { return proven }
      return gate?.isClosed == true ? nil : idle.remove(for: url) { _ in true }
    }
  }

  package let url: EndpointURL
  private let dialer: Dialer
  private let request: Request
  private weak var owner: (any PeerCallOwner)?
  private var connection: OutgoingConnection?
  private var call: EtcdHTTP.Call?
  private var deadline: Timer?
  private var readTimer: Timer?
  package private(set) var isOver = false
  /// The connection was refused: the host is up, but no process listens at the address.
  package private(set) var isRefused = false
  /// The call has timed out on an open connection, so a process exists at the address.
  package private(set) var isFrozen: Bool = false
  /// The connection ended before a reply, or its certificate is not good. Over TLS the cause is mostly a certificate, which no
  /// further attempt mends.
  package private(set) var rejection: ConnectionFailure?
  private var hasReply = false
  /// The call may use an idle connection, and leaves its own to later calls.
  private let reusesConnection: Bool
  /// The connection was idle before, and no byte of the reply has arrived. If it breaks now, the other member has probably closed it
  /// in the meantime.
  private var mayBeStale = false
  /// The connection is made with the gate's certificate.
  private var usesSecret: Bool = false

  /// Starts at once. The owner gets no event before `init` has returned.
  ///
  /// - Parameters:
  ///   - timeout: for the whole call; nil for none.
  ///   - readTimeout: for a pause between two reads once connected; nil for none.
  ///   - reusesConnection: the call may use an idle connection, and leaves its own to later calls.
  package init(
    _ dialer: Dialer, _ url: EndpointURL, _ request: Request, timeout: TimeSpan?, readTimeout: TimeSpan? = nil,
    reusesConnection: Bool = false, owner: any PeerCallOwner
  ) {
    self.dialer = dialer
    self.url = url
    self.request = request
    self.owner = owner
    self.reusesConnection = reusesConnection
    if let timeout {
      deadline = Timer(dialer.loop, after: timeout) { [weak self] in self?.timeOut() }
    }
    if let readTimeout {
      readTimer = Timer(dialer.loop, every: .seconds(1)) { [weak self] in self?.checkReads(readTimeout) }
    }
    if reusesConnection, let idle = dialer.takeIdle(for: url) { use(idle) } else { connect() }
  }

  deinit { close() }

  /// The validity of the other member's certificate; nil without TLS.
  package var certificate: CertificateValidity? { connection?.certificate }

  /// The reply comes from a holder of the join secret.
  package var isProven: Bool { usesSecret && hasReply }

  /// The server's certificate is from the peer CA of a secret that this member does not trust.
  var hasOtherSecret: Bool {
    guard usesSecret, case .tls(let error)? = rejection else { return false }
    return error.secretAuthority == .peer
  }

  /// Nil without TLS.
  var session: TLSSession? { connection?.session }

  /// Changes as long as bytes cross the network in either direction.
  package var movedBytes: UInt64 { connection?.movedBytes ?? 0 }

  /// True if more of a streamed request may be sent. If false, `peerCallDrained` follows.
  package var canSend: Bool { call?.canSend ?? false }

  /// Sends a piece of a streamed request's body.
  package func send(_ bytes: Bytes) { call?.send(bytes) }

  /// Ends a streamed request's body.
  package func finish() { call?.finish() }

  /// The server is of no use, so later calls try the other addresses of its name first.
  package func avoidAddress() { connection?.avoidAddress() }

  /// Ends the call without a further event.
  package func cancel() {
    owner = nil
    isOver = true
    close()
  }

  private func use(_ idle: OutgoingConnection) {
    idle.owner = self
    connection = idle
    usesSecret = dialer.usesSecret(idle)
    mayBeStale = true
    call = idle.open(request, self)
  }

  private func connect(withSecret: Bool = false) {
    let lacksCertificate: Bool = url.scheme.isSecure && dialer.tls == nil
    usesSecret = dialer.gate.map { withSecret || lacksCertificate || $0.isClosed } ?? false
    guard usesSecret || !lacksCertificate else {
      return dialer.loop.post { [weak self, url] in
        self?.end("\(url.text) needs TLS, and no peer certificate is set")
      }
    }
    var settings = OutgoingConnection.Settings(.http1, dialTimeout: dialer.dialTimeout)
    settings.source = dialer.source
    let tls: TLSContext? = usesSecret ? dialer.gate?.client : url.scheme.isSecure ? dialer.tls : nil
    connection = OutgoingConnection(
      to: .init(url), settings, tls: tls, loop: dialer.loop, resolver: dialer.resolver, owner: self)
  }

  private func reconnectWithSecret() {
    call = nil
    connection?.close()
    connect(withSecret: true)
  }

  /// The usual advice for these failures would be to change the URL's scheme or the CA file.
  private func describe(_ failure: ConnectionFailure) -> String {
    if hasOtherSecret { return "the peer has another join secret" }
    guard usesSecret, case .tls(let error) = failure, error.secretAuthority == nil,
      [.notTLS, .wrongHost].contains(error.cause)
    else { return failure.description }
    return
      "the peer does not use the join secret: start it with --join-secret-file, or run `etcdctl cluster peer-port open` (\(error))"
  }

  private func checkReads(_ timeout: TimeSpan) {
    guard let connection, connection.isConnected, dialer.loop.now - connection.lastReceived > timeout else {
      return
    }
    timeOut()
  }

  private func timeOut() {
    isFrozen = connection?.isConnected == true
    avoidAddress()
    end("i/o timeout")
  }

  private func end(_ failure: String?) {
    guard !isOver else { return }
    isOver = true
    if failure == nil, reusesConnection, let connection = connection.take() {
      dialer.idle.add(connection, to: url)
    }
    close()
    owner.take()?.peerCallEnded(self, failure: failure)
  }

  private func close() {
    deadline = nil
    readTimer = nil
    call = nil
    connection?.close()
    connection = nil
  }
}

extension PeerCall: OutgoingConnectionOwner {
  package func outgoingReady(_ connection: OutgoingConnection) {
    if !usesSecret, dialer.gate?.isClosed == true { return reconnectWithSecret() }
    call = connection.open(request, self)
    if case .streamed = request.body { owner?.peerCallDrained(self) }
  }

  package func outgoingFreed(_ connection: OutgoingConnection) {}

  package func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
    guard !isOver else { return }
    if mayBeStale, request.method == "GET" {
      mayBeStale = false
      return connect()
    }
    isRefused = failure.isRefused
    switch failure {
    case .finished: return end(nil)
    case .tls, .lost, .writeFailed: rejection = connection.isSecure && !hasReply && !mayBeStale ? failure : nil
    default: break
    }
    end(describe(failure))
  }
}

extension PeerCall: CallHandler {
  package func callBegan(_ call: EtcdHTTP.Call) {
    mayBeStale = false
    let isStreamed: Bool = if case .streamed = request.body { true } else { false }
    if call.status == PeerGate.closedStatus, dialer.gate != nil, !usesSecret, !isStreamed {
      return reconnectWithSecret()
    }
    hasReply = true
    if call.status >= 500 { avoidAddress() }
    owner?.peerCallBegan(self, status: call.status, headers: call.headers)
  }

  package func callBody(_ call: EtcdHTTP.Call, _ bytes: ByteSpan) {
    guard call === self.call else { return }
    owner?.peerCallBody(self, bytes)
    call.consumed(bytes.count)
  }

  package func callEnded(_ call: EtcdHTTP.Call) { if call === self.call { end(nil) } }

  package func callFailed(_ call: EtcdHTTP.Call, _ failure: CallFailure) {
    // `outgoingClosed` reports what happened to the connection.
    if call === self.call, case .malformed(let text) = failure { end(text) }
  }

  package func callDrained(_ call: EtcdHTTP.Call) { owner?.peerCallDrained(self) }
}

extension Request {
  package init(
    _ method: String, _ path: String, at url: EndpointURL, headers: HeaderList = HeaderList(),
    body: Body = .none
  ) {
    self.init(method, path, authority: url.authority, scheme: url.scheme.rawValue, headers: headers, body: body)
  }
}
