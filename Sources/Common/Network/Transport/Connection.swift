import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS

/// One accepted connection: joins the socket, the TLS session (if the port uses TLS, and after its handshake) and the HTTP
/// connection.
///
/// Output is collected during a turn and sent by one `flush` at its end.
package final class Connection: SocketDelegate, ServerConnectionOwner, Listed {
  package let socket: Socket
  package let server: ServerConnection
  package var place = -1
  /// Nil also while an I/O thread encrypts.
  package private(set) var tls: TLSSession?
  private var link: ThreadLink?
  /// Requests, and messages of open streams, that the last flush has counted.
  private(set) var turnRequests = 0
  private unowned let owner: HTTPServer
  private var isFlushWanted = false
  private(set) var isClosed = false
  private var reservationTimer: Timer?
  /// Set after our last bytes are sent. The client has until `until` to read them. What it still sends is discarded, up to a
  /// total of `receivedBytes`.
  private var lingering: (until: Instant, receivedBytes: UInt64)?
  /// The rest of the last read is processed in the next turn.
  private var goesOn = false
  /// The client's address as text; empty for a unix socket.
  package private(set) lazy var clientAddress =
    if case .unix = socket.peer.kind { "" } else { socket.peer.host }
  let port: Port
  private var client: ConnectionClient
  private var access: PeerAccess
  /// The common name of the client's certificate; empty without one.
  var certificateName: String { server.certificateName ?? "" }
  /// Of sent bytes, while output waits.
  private var sending: ProgressWatch = ProgressWatch()
  /// Requests and messages since the last `takeActivity`, and the socket's bytes until then.
  private var activity = (requests: 0, reportedBytes: UInt64(0))
  private let acceptedAt: Instant
  /// The connection has been drained because its port now requires TLS.
  private var isDrainedForTLS: Bool = false

  /// - Parameter tls: established.
  init(_ socket: Socket, _ port: Port, _ context: ServerContext, tls: TLSSession?, owner: HTTPServer) {
    self.port = port
    self.socket = socket
    self.tls = tls
    self.owner = owner
    acceptedAt = socket.loop.now
    server = ServerConnection(context, now: socket.loop.now)
    let peer: PeerCertificate? = tls?.isPeerVerified == true ? tls?.peer : nil
    client = owner.ports.client(at: socket.peer, certificateName: peer?.commonName ?? "", on: port)
    access = PeerAccess(tls, isPeerPort: port.isPeerPort, gate: port.peerGate)
    server.owner = self
    server.turn.isLimited = true
    server.reportsExchanges = owner.onRequestEnd != nil || client.hasLimits || access.isLimited
    server.isSecure = tls != nil
    server.certificateName = peer?.commonName
    server.issuedCertificate = tls?.issuedCertificate
    server.certificateNamesHosts = peer.map { !$0.ipAddresses.isEmpty || !$0.dnsNames.isEmpty } ?? false
    socket.delegate = self
    socket.resumeReading()
  }

  deinit {
    server.owner = nil
    socket.delegate = nil
    server.connectionLost()
  }

  /// The server's limits or its access log have changed.
  func reconfigure() {
    if !client.hasLimits {
      client = owner.ports.client(at: socket.peer, certificateName: certificateName, on: port)
    }
    server.reportsExchanges = owner.onRequestEnd != nil || client.hasLimits || access.isLimited
  }

  // MARK: Input

  package func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    if let lingering { return socket.receivedBytes > lingering.receivedBytes ? close() : () }
    guard let tls else { return server.receive(bytes, at: socket.loop.now) }
    do throws(TLSError) {
      try tls.receive(bytes) { server.receive($0, at: socket.loop.now) }
    } catch {
      // Send the alert.
      _ = socket.send(tls.output)
      owner.log.rejected(socket.peer, isPeerPort: port.isPeerPort, tls, error)
      return close()
    }
    if tls.isPeerClosed { inputEnded() } else { wantFlush() }
  }

  /// Processes the bytes that arrived before this object was made: plaintext, or with TLS the ciphertext after the handshake. The
  /// TLS session may hold some of it already.
  func begin(with first: Bytes) { first.withSpan { socketReceived(socket, $0) } }

  package func socketEnded(_ socket: Socket, errno: Int32) { errno == 0 ? inputEnded() : close() }

  /// The client closed its direction. It may still wait for a reply.
  private func inputEnded() {
    if lingering != nil || !server.inputEnded(at: socket.loop.now) { return close() }
    socket.pauseReading()
  }

  // MARK: Output

  package func connectionHasOutput(_ connection: ServerConnection) { wantFlush() }

  package func connectionSentGoAway(_ connection: ServerConnection, _ code: H2Error, reason: String) {
    // Do not log drained connections: the program logs its own end.
    if code == .noError, reason.isEmpty { return }
    owner.log.paced(by: "\(socket.peer.host) \(reason)")?(
      code == .noError ? .info : .warning, "sent GOAWAY to \(socket.peer): \(code) \"\(reason)\"")
  }

  package func admits(_ exchange: Exchange) -> Bool {
    guard access.admits(exchange, owner.review.peerHosts) else {
      if case .unproven = access.level {
        owner.log.paced(by: "\(socket.peer.host) unproven")?(
          .notice, "refused a request from \"\(socket.peer)\": \(PeerGate.closedText)")
      }
      return false
    }
    return owner.ports.browsers.admits(exchange) && client.admits(exchange, at: socket.loop.now)
  }

  package func exchangeEnded(_ exchange: Exchange) {
    client.ended(exchange, at: socket.loop.now)
    owner.onRequestEnd?(exchange, client.forwardedAddress(of: exchange) ?? socket.peer, certificateName)
  }

  private func wantFlush() {
    guard !isFlushWanted, !isClosed else { return }
    isFlushWanted = true
    owner.connectionWantsFlush(self)
  }

  package func socketWritable(_ socket: Socket) { flush() }

  /// Sends the output. Called at the end of a turn, and when the socket accepts more.
  package func flush() {
    isFlushWanted = false
    turnRequests = server.turn.begunCount
    guard !isClosed, lingering == nil else { return }
    var didBegin = false
    while true {
      activity.requests &+= server.turn.begunCount
      server.flush(bodyBytes: Limits.Connection.sendBatchBytes)
      didBegin = didBegin || server.turn.begunCount > 0
      let sent = send()
      server.noteOutput(encrypted: (tls?.output.count ?? 0) + socket.carriedBytes)
      if case .failed = sent { return close() }
      if sent == .partly { break }
      // Plaintext waited behind ciphertext. The socket has taken all of that, so no event would bring us back.
      if !server.output.isEmpty { continue }
      if server.wantsClose { return finish() }
      guard isFlushWanted || server.waitsForOutput else { break }
      isFlushWanted = false
    }
    if server.turn.hasLaterInput { goOnNextTurn() }
    // A pipelined request begins only after the previous reply is sent, when this turn's work is done. Start another turn without
    // waiting for an event.
    if didBegin { socket.loop.post {} }
    if server.hasReservationWaiters { checkReservations() }
    if server.wantsRead, (tls?.output.count ?? 0) < Limits.Connection.outputHighWaterBytes {
      if !socket.isReading { socket.resumeReading() }
    } else {
      socket.pauseReading()
    }
  }

  /// Checks regularly for large requests that hold memory but have stopped sending: no event reports that.
  private func checkReservations() {
    let timer =
      reservationTimer
      ?? Timer(socket.loop) { [unowned self] in
        server.tick(at: socket.loop.now)
        wantFlush()
      }
    reservationTimer = timer
    if !timer.isRunning { timer.once(after: Limits.Connection.largeRequestCheckInterval) }
  }

  private func goOnNextTurn() {
    guard !goesOn else { return }
    goesOn = true
    socket.loop.post { [self] in
      goesOn = false
      if !isClosed { server.receiveLater(at: socket.loop.now) }
    }
  }

  private func send(encrypting limit: Int = Limits.Connection.sendBatchBytes) -> Socket.Sent {
    if case .rejected(let error) = access.level {
      owner.log.rejected(socket.peer, isPeerPort: port.isPeerPort, tls, error)
      return .failed(errno: 0)
    }
    guard let tls else { return socket.send(server.output) }
    // Limit the ciphertext too: otherwise producers would never stop for a slow client.
    if !server.output.isEmpty, tls.output.count < Limits.Connection.outputHighWaterBytes {
      do throws(TLSError) { try tls.send(server.output, limit: limit) } catch { return .failed(errno: 0) }
    }
    if server.wantsClose, server.output.isEmpty { tls.close() }
    return socket.send(tls.output)
  }

  /// Requests, messages of streams and bytes since the last call; nil if there were no requests.
  func takeActivity() -> (requests: Int, bytes: Int)? {
    guard activity.requests > 0 else { return nil }
    let bytes = socket.receivedBytes &+ socket.sentBytes
    defer { activity = (0, bytes) }
    return (activity.requests, Int(clamping: bytes &- activity.reportedBytes))
  }

  // MARK: Time and end

  package func tick(at now: Instant) {
    if let lingering { return now >= lingering.until ? close() : () }
    server.tick(at: now)
    if isStuck(at: now) { return close() }
    if server.wantsClose { wantFlush() }
  }

  var needsReview: Bool { access.certificate != nil || access.isShutOut || lacksRequiredTLS }
  private var lacksRequiredTLS: Bool { !server.isSecure && port.gateRefusesPlain }

  /// Ends the connection if its gate no longer admits it, or if its certificate has been revoked, has lost its CA, or is no longer that of a
  /// peer.
  func reviewAccess(at now: Instant) {
    guard !isClosed else { return }
    if access.isShutOut {
      logEnd(TLSError("the peer port has closed to callers without the join secret"))
      return close()
    }
    if lacksRequiredTLS {
      if exchange(&isDrainedForTLS, with: true) { return leave() }
      logEnd(TLSError("the cluster now requires TLS of its clients"))
      return drain()
    }
    guard let certificate = access.certificate else { return }
    switch certificate.review(at: now) {
    case .keep:
      guard !access.isLimited, let error = access.objection(owner.review.peerHosts) else { return }
      logEnd(error)
      close()
    case .drain(let error):
      logEnd(error)
      drain()
    case .close: leave()
    }
  }

  private func logEnd(_ error: TLSError) {
    owner.log.paced(by: "\(socket.peer.host) \(error.reason)")?(
      .notice, "closing the connection from \"\(socket.peer)\": \(error.explained)")
  }

  /// True if the client has not accepted any output for too long. The limit is shorter when the connection is closing.
  private func isStuck(at now: Instant) -> Bool {
    // A half-open link between members would take minutes to fill the kernel's buffer, and swallow their messages until then.
    let accepted: UInt64 = server.isLink ? socket.deliveredBytes : socket.sentBytes
    let waits = !server.output.isEmpty || tls?.output.isEmpty == false || accepted < socket.sentBytes
    let time: TimeSpan = server.wantsClose ? Limits.Connection.closingOutputTime : port.stalledOutputTime
    return sending.isStalled(accepted, isExpected: waits, for: time, at: now)
  }

  /// Accepts no further request. Closes the connection after the replies to open ones.
  package func drain() {
    server.drain()
    // Closes a connection that has been silent for long.
    server.tick(at: socket.loop.now)
    wantFlush()
  }

  /// Called when our last bytes are sent. If the client is still sending, closing now would reset the connection, and the client
  /// would lose unread bytes: an error reply, or the GOAWAY that names the processed calls.
  private func finish() {
    guard server.leavesInput else { return close() }
    server.connectionLost()
    socket.finishSending()
    lingering = (
      socket.loop.now + Limits.Connection.lingerTime,
      socket.receivedBytes + UInt64(Limits.HTTP2.connectionWindowBytes)
    )
    socket.resumeReading()
  }

  /// Closes at once, after a GOAWAY if the protocol has one: the client can then repeat unprocessed calls.
  package func leave() {
    guard !isClosed else { return }
    server.leave()
    _ = send(encrypting: .max)
    close()
  }

  package func close() {
    guard !isClosed else { return }
    isClosed = true
    reservationTimer = nil
    server.connectionLost()
    socket.close()
    client.leave(at: socket.loop.now)
    owner.connectionClosed(self)
  }
}

extension Connection: CarriedConnection {
  /// An I/O thread has the socket.
  var isCarried: Bool { link != nil }

  func move(to thread: IOThread) {
    guard !isClosed, link == nil, lingering == nil, tls?.output.isEmpty ?? true else { return }
    let tls = tls
    self.tls = nil
    link = thread.carry(socket, tls: tls) { [unowned self] tls in
      link = nil
      self.tls = tls
    }
  }

  func moveBack() { link?.giveBack() }
}

extension Connection: EvictableConnection {
  package func evictionRank(at now: Instant) -> EvictionRank? {
    if isClosed { return nil }
    if server.activeCount > 0 {
      return port.isPeerPort && !server.isLink ? EvictionRank(.open, since: acceptedAt) : nil
    }
    if !server.didBegin { return EvictionRank(unfinishedSince: acceptedAt, now) }
    return EvictionRank(.idle, since: server.heardAt)
  }

  package func evict() { leave() }
}
