import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import EtcdTLS

/// An accepted connection until its first requests may come: until its header of the PROXY protocol has arrived, and its TLS
/// handshake is done, as far as the port uses them. A silent client costs a socket and nothing else.
final class Handshake: SocketDelegate, Listed {
  let port: Port
  var place = -1
  private let acceptedAt: Instant
  private unowned let owner: HTTPServer
  /// Has no descriptor while a thread has that.
  private(set) var socket: Socket
  /// The beginning of a header of the PROXY protocol.
  private var input = Bytes()
  private var stage = Stage.awaitingProxyHeader

  private enum Stage {
    case awaitingProxyHeader
    /// A thread reads and writes.
    case onThread(PendingHandshake)
    /// The thread will close the connection. Until then it counts, because it has a descriptor.
    case closing
    /// The socket is back from the thread. The client's address is being checked, perhaps by looking up names.
    case checkingAddress
    case over
  }

  init(_ socket: Socket, _ port: Port, owner: HTTPServer) {
    self.socket = socket
    self.port = port
    self.owner = owner
    acceptedAt = socket.loop.now
  }

  deinit { socket.removeDelegate(ObjectIdentifier(self)) }

  func begin() {
    if port.proxyProtocol == .off, let tls = owner.tls(of: port) { return shakeHands(tls, first: []) }
    socket.delegate = self
    socket.resumeReading()
  }

  // MARK: PROXY protocol

  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    input.append(contentsOf: bytes)
    switch ProxyHeader(parsing: input) {
    case .incomplete: return
    case .complete(let byteCount, let client):
      input.removeFirst(byteCount)
      if let client { socket.peer = client }
    case .absent where port.proxyProtocol == .optional: break
    case .absent:
      return reject(TLSError("proxy protocol: the connection does not begin with its header"))
    case .malformed(let reason): return reject(TLSError("proxy protocol: malformed header: \(reason)"))
    }
    let first: Bytes = exchange(&input, with: [])
    if let tls = owner.tls(of: port) { shakeHands(tls, first: first) } else { finish(nil, first: first) }
  }

  func socketWritable(_ socket: Socket) {}
  func socketEnded(_ socket: Socket, errno: Int32) { close() }

  // MARK: TLS

  private func shakeHands(_ tls: TLSContext, first: Bytes) {
    // The loop decides for a gate, because its mode may change before the client sends anything.
    let client = AcceptedClient(
      descriptor: socket.giveDescriptor(carriedBy: nil), peer: socket.peer, tls: tls,
      takesPlain: port.takesPlain || port.clientGate != nil, isPeerPort: port.isPeerPort, first: first)
    stage = .onThread(owner.handshakeThreads.shakeHands(client) { [weak self] in self?.returned($0) })
  }

  /// Takes the result of the thread. Nil if the client is gone.
  private func returned(_ result: HandshakeResult?) {
    guard case .onThread = stage, let result else {
      result?.close()
      stage = .over
      return owner.handshakeEnded(self)
    }
    socket = Socket(socket.loop, result.descriptor, peer: socket.peer)
    guard let session = result.session else { return finish(nil, first: result.first) }
    stage = .checkingAddress
    checkClientAddress(session)
  }

  // MARK: Client address

  /// On ports that check it, the client's address must be one of its certificate's or belong to one of its names. This holds for
  /// members; a client may connect from anywhere. As etcd 3.4: pkg/transport/listener_tls.go; embed/serve.go has no such check.
  private func checkClientAddress(_ session: TLSSession) {
    // The secret proves more than an address does, and addresses change.
    if port.peerGate != nil { return finish(session) }
    guard let names = owner.ports.names, let peer = session.peer, case .ip(let address, _, _) = socket.peer.kind
    else {
      return finish(session)
    }
    switch peer.check(address: address, text: socket.peer.host) {
    case .accepted: finish(session)
    case .refused(let reason): rejectAddress(reason, session)
    case .lookUp(let wanted):
      names.names(of: socket.peer, satisfy: peer.accepts) { [weak self] isAccepted in
        if isAccepted { self?.finish(session) } else { self?.lookUp(wanted[...], peer, names, session) }
      }
    }
  }

  /// Looks up the addresses of each name in turn until one is the client's.
  private func lookUp(
    _ wanted: ArraySlice<String>, _ peer: PeerCertificate, _ names: ClientNameCache, _ session: TLSSession
  ) {
    guard !isOver else { return }
    guard let name = wanted.first else {
      return rejectAddress(peer.refusal(of: socket.peer.host), session)
    }
    names.name(name, resolvesTo: socket.peer.host) { [weak self] isAccepted in
      if isAccepted { self?.finish(session) } else { self?.lookUp(wanted.dropFirst(), peer, names, session) }
    }
  }

  private func rejectAddress(_ reason: String, _ session: TLSSession) {
    let checker: String = port.isPeerPort ? "a peer port" : "a proxy with --client-cert-auth"
    let explanation: String =
      "\(checker) wants a certificate that is valid for the caller's address"
      + (port.isPeerPort ? "" : "; with --trusted-ca-file alone it accepts any of that authority")
    let error = TLSError(reason, explanation: explanation)
    guard port.isPeerPort, session.hasSharedName else { return reject(error, session) }
    // Proxies share the certificate for the name in `--join`, which lists only members. `Connection` limits what they can request.
    session.addressMismatch = error
    finish(session)
  }

  // MARK: End

  private var isOver: Bool {
    switch stage {
    case .closing, .over: true
    default: false
    }
  }

  private func finish(_ session: TLSSession?, first: Bytes = []) {
    guard !isOver else { return }
    stage = .over
    owner.handshakeFinished(self, session, first: first)
  }

  private func reject(_ error: TLSError, _ session: TLSSession? = nil) {
    owner.log.rejected(socket.peer, isPeerPort: port.isPeerPort, session, error)
    close()
  }

  func tick(at now: Instant) {
    if now - acceptedAt > Limits.Server.handshakeTime { close() }
  }

  /// For the end of the program: a client that has just connected may still finish.
  func closeIfSilent(at now: Instant) {
    if now - acceptedAt >= Limits.Server.silentTime { close() }
  }

  func close() {
    guard !isOver else { return }
    if case .onThread(let pending) = stage {
      stage = .closing
      return pending.cancel()
    }
    stage = .over
    socket.close()
    owner.handshakeEnded(self)
  }
}

extension Handshake: EvictableConnection {
  func evictionRank(at now: Instant) -> EvictionRank? {
    switch stage {
    case .awaitingProxyHeader: EvictionRank(unfinishedSince: acceptedAt, now)
    case .onThread(let pending): pending.evictionRank(at: now)
    case .checkingAddress, .closing, .over: nil
    }
  }

  func evict() { close() }
}

extension Log {
  /// As etcd 3.5: embed/config_logging.go, logTLSHandshakeFailureFunc.
  func rejected(_ client: SocketAddress, isPeerPort: Bool, _ session: TLSSession?, _ error: TLSError) {
    let name = session?.serverName ?? ""
    let peer = session?.peer ?? PeerCertificate()
    let more = error.explanation.isEmpty ? "" : ": \(error.explanation)"
    // The text about an expired certificate contains the present time.
    let reason = error.cause == .expired ? "expired" : error.reason
    // All members call a process with another secret several times a second, so they share one burst.
    let hasOtherSecret: Bool = error.cause == .certificateRefused && name == ClusterSecrets.memberName
    paced(by: "\(hasOtherSecret ? "" : client.host) \(isPeerPort) \(reason)")?(
      .info, "rejected connection from \"\(client)\" (error \"\(error)\", ServerName \"\(name)\")\(more)",
      zap: ZapLine(
        .warning, "rejected connection on \(isPeerPort ? "peer" : "client") endpoint",
        LogField("remote-addr", "\(client)"), LogField("server-name", name),
        LogField("ip-addresses", .texts(peer.addressTexts)), LogField("dns-names", .texts(peer.dnsNames)),
        LogField("error", error.explained)))
  }
}
