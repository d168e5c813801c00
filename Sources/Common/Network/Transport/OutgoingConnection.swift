import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import Glibc

/// Receives the events of an outgoing connection. All but `outgoingClosed` come from its flush, never from inside its own work.
package protocol OutgoingConnectionOwner: AnyObject {
  /// Calls may be opened.
  func outgoingReady(_ connection: OutgoingConnection)
  /// HTTP/1.1: the call has ended, and the next one may be opened.
  func outgoingFreed(_ connection: OutgoingConnection)
  /// The last event. Open calls have failed before it.
  func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure)
}

/// A connection to a server: name look-up, TCP or unix socket, TLS, and HTTP of one version.
///
/// Peers, clients and proxies share it. Each adds its own policy: which calls, how long, and what to do after a failure.
///
/// Many properties: each stage of connecting has its own, and their hand-over is the purpose of this class.
package final class OutgoingConnection {
  package enum Destination {
    /// `port` is nil where an endpoint names none.
    case tcp(host: String, port: UInt16?)
    case unixSocket(path: String)

    package init(_ url: EndpointURL) {
      self = url.scheme.isUnix ? .unixSocket(path: url.authority) : .tcp(host: url.host, port: url.portNumber)
    }
  }

  package struct Settings {
    package var version: ClientConnection.Version
    /// For the TCP connection, at all addresses together; the look-up before it has a limit of its own.
    package var dialTimeout: TimeSpan
    /// The local address; nil for the system's choice.
    package var source: SocketAddress?
    package var keepalive = Keepalive.off
    /// HTTP/2: ready once the server has sent its settings, as grpc-go waits for them. A port that speaks another protocol never
    /// becomes ready. Without this, the server must choose HTTP/2 in the TLS handshake.
    package var awaitsSettings = false
    /// Sends the output when its owner wants; nil: at the end of each turn.
    package var flushQueue: FlushQueue?
    /// Nil: the loop reads and writes the socket itself.
    package var ioThreads: IOThreads?
    /// A few bytes to send before TLS and HTTP: a header of the PROXY protocol.
    package var preface: Bytes = []

    package init(_ version: ClientConnection.Version, dialTimeout: TimeSpan) {
      self.version = version
      self.dialTimeout = dialTimeout
    }
  }

  /// Not a weak reference (see `Socket.delegate`). The owner closes the connection or clears this property before it ends.
  package unowned var owner: (any OutgoingConnectionOwner)?
  package private(set) var isReady = false
  /// When bytes last arrived, or the connection came about.
  package private(set) var lastReceived: Instant
  /// Why the connection has ended. It is set before the open calls fail.
  package private(set) var failure: ConnectionFailure?

  private let loop: EventLoop
  private let settings: Settings
  let tls: TLSContext?
  /// The name that the server's certificate must hold.
  private let host: String
  private lazy var unownedSelf = UnownedReference(self)
  /// `wantFlush` posts it. Made once: a closure per flush would cost an allocation.
  private lazy var postedFlush: () -> Void = { [unownedSelf] in unownedSelf.target?.flush() }
  private var connector: Connector?
  /// Nil unless the name has several addresses.
  private var race: ConnectionRace?
  private var socket: Socket?
  /// Nil also while an I/O thread encrypts.
  package private(set) var session: TLSSession?
  private var link: ThreadLink?
  private var http: ClientConnection?
  /// Nil unless a file can withdraw the trust in the server's certificate.
  private var reviewTimer: Timer?
  private var isFlushPosted = false
  /// The server has sent bytes of HTTP.
  private var didReceive = false
  /// Reported at the next flush: a call that is opened while a reply is being read would get the rest of that reply.
  private var news = News.none
  private enum News { case none, ready, freed }

  /// Starts at once. The owner gets no event before `init` has returned.
  package init(
    to destination: Destination, _ settings: Settings, tls: TLSContext?, loop: EventLoop, resolver: Resolver,
    owner: any OutgoingConnectionOwner
  ) {
    self.settings = settings
    self.tls = tls
    self.loop = loop
    self.owner = owner
    lastReceived = loop.now
    switch destination {
    case .unixSocket(let path):
      host = "localhost"
      connect([.unix(path)])
    case .tcp(let host, let port):
      self.host = host
      guard let port else {
        loop.post { [unownedSelf] in unownedSelf.target?.end(.missingPort(host: host)) }
        return
      }
      resolver.addresses(of: host, port: port) { [unownedSelf] result in
        unownedSelf.target?.resolved(result)
      }
    }
  }

  /// Connects to a host that has been looked up already.
  package init(
    to addresses: [SocketAddress], of host: String, _ settings: Settings, tls: TLSContext?, loop: EventLoop,
    owner: any OutgoingConnectionOwner
  ) {
    (self.host, self.settings, self.tls, self.loop, self.owner) = (host, settings, tls, loop, owner)
    lastReceived = loop.now
    connect(addresses)
  }

  deinit {
    unownedSelf.cut()
    http?.owner = nil
    close()
  }

  // MARK: State

  /// The socket is connected; TLS or HTTP may still be to come.
  package var isConnected: Bool { socket != nil || race?.hasConnectedAttempt == true }
  private var isClosed: Bool { failure != nil }
  /// The server's address; nil until the socket is connected.
  package var address: SocketAddress? { socket?.peer }
  package var isSecure: Bool { tls != nil }
  /// The server has replied in TLS.
  package private(set) var isEncrypted = false
  /// The validity of the server's certificate; nil without one.
  package var certificate: CertificateValidity? { session?.peerValidity }
  /// The server has shown a valid certificate, even if the handshake failed afterwards.
  package var isPeerVerified: Bool { session?.isPeerVerified ?? false }
  package var isAvailable: Bool { isReady && http?.isAvailable == true }
  package var callCount: Int { http?.activeCount ?? 0 }
  /// The calls that the server accepts at a time. Further ones wait.
  package var callLimit: Int { http?.callLimit ?? 0 }
  /// The time that a packet takes to the server and back; nil if it is not known.
  package var roundTrip: TimeSpan? { socket?.roundTrip }
  package func hastenKeepalive() { socket?.hastenKeepalive() }
  /// Bytes sent so far. The same number before and after says that nothing has left.
  package var sentBytes: UInt64 { socket?.sentBytes ?? 0 }
  /// Bytes that have crossed the network in either direction.
  var movedBytes: UInt64 { socket.map { $0.deliveredBytes &+ $0.receivedBytes } ?? 0 }
  /// The server has not taken all bytes yet.
  package var hasOutput: Bool { http?.output.isEmpty == false || session?.output.isEmpty == false }

  package func open(_ request: Request, _ handler: any CallHandler) -> EtcdHTTP.Call? {
    isReady ? http?.open(request, handler) : nil
  }

  // MARK: Names with several addresses

  /// While connecting: the addresses that have not responded yet, and an attempt that has failed in its handshake.
  package var pendingAddresses: [SocketAddress] { race?.pendingAddresses ?? [] }
  package var rejectedAttempt: OutgoingConnection? { race?.rejectedAttempt }

  /// Some connection has failed at this one's address since it was made.
  package var isAddressAvoided: Bool {
    guard let wonAt = race?.wonAt, let address else { return false }
    return FailedAddresses.shared.contains(address, since: wonAt)
  }

  /// Makes new connections try the name's other addresses first. Returns true if one of those has not just failed too.
  @discardableResult
  package func avoidAddress() -> Bool {
    guard let race, let address else { return false }
    let now = EventLoop.clock
    FailedAddresses.shared.add(address, at: now)
    return race.addresses.contains {
      !FailedAddresses.shared.contains($0, since: now - Limits.Dial.revisitTime)
    }
  }

  private func startRace(_ addresses: [SocketAddress]) {
    race = ConnectionRace(loop, addresses, timeout: settings.dialTimeout) {
      [loop, settings, tls, host] address, timeout, owner in
      var settings = settings
      (settings.dialTimeout, settings.flushQueue, settings.ioThreads) = (timeout, nil, nil)
      if settings.version == .http2, tls == nil { settings.awaitsSettings = true }
      return OutgoingConnection(to: [address], of: host, settings, tls: tls, loop: loop, owner: owner)
    } done: { [unownedSelf] in
      unownedSelf.target?.takeOver($0, failure: $1)
    }
  }

  private func takeOver(_ attempt: OutgoingConnection, failure: ConnectionFailure?) {
    (socket, session, http) = (attempt.socket.take(), attempt.session.take(), attempt.http.take())
    (isEncrypted, didReceive, lastReceived) = (attempt.isEncrypted, attempt.didReceive, loop.now)
    attempt.close()
    if let failure { return end(failure) }
    socket?.delegate = self
    http?.owner = self
    becomeReady()
    wantFlush()
  }

  /// A server that has never replied counts as failed, unless this side gave up before a reply could be expected.
  private func avoidAddressIfUnanswered(_ failure: ConnectionFailure) {
    guard let wonAt = race?.wonAt, !didReceive else { return }
    if case .closed = failure, EventLoop.clock - wonAt < Limits.Dial.attemptDelay { return }
    avoidAddress()
  }

  // MARK: Connecting

  private func resolved(_ result: Result<[SocketAddress], Resolver.Failure>) {
    guard !isClosed else { return }
    switch result {
    case .success(let addresses): connect(addresses)
    case .failure(let failure): end(.unknownHost(failure))
    }
  }

  private func connect(_ addresses: [SocketAddress]) {
    if addresses.count > 1 { return startRace(addresses) }
    connector = Connector(loop, to: addresses, from: settings.source, timeout: settings.dialTimeout) {
      [unownedSelf] outcome in unownedSelf.target?.connectorEnded(outcome)
    }
  }

  private func connectorEnded(_ outcome: Connector.Outcome) {
    connector = nil
    switch outcome {
    case .connected(let socket): connected(socket)
    case .failed(let error): end(.notConnected(error))
    }
  }

  private func connected(_ socket: Socket) {
    self.socket = socket
    lastReceived = loop.now
    socket.delegate = self
    socket.readBytes = Limits.Connection.outgoingReadBytes
    socket.resumeReading()
    if !settings.preface.isEmpty {
      // A new socket has room for it. If the write fails, the next one reports that.
      let preface: OutputBuffer = OutputBuffer()
      preface.append(settings.preface)
      _ = socket.send(preface)
    }
    guard let tls else { return startHTTP() }
    let session = tls.session(host: host)
    self.session = session
    do throws(TLSError) { try session.start() } catch { return end(.tls(error)) }
    wantFlush()
  }

  private func startHTTP() {
    guard http == nil, !isClosed else { return }
    isEncrypted = session != nil
    if let session, settings.version == .http2, !settings.awaitsSettings, session.alpn != "h2" {
      return end(.notHTTP2)
    }
    http = ClientConnection(settings.version, owner: self, keepalive: settings.keepalive, now: loop.now)
    if !settings.awaitsSettings { becomeReady() }
    wantFlush()
  }

  private func becomeReady() {
    isReady = true
    news = .ready
    guard let server = session?.verifiedPeer else { return }
    reviewTimer = Timer(loop, every: Limits.Auth.reviewInterval) { [unownedSelf] in
      unownedSelf.target?.review(server)
    }
  }

  /// The owner sees an ordinary loss. After a CA rotation the next handshake succeeds, and otherwise it reports the reason.
  private func review(_ server: VerifiedPeer) {
    withExtendedLifetime(self) {
      switch server.review(at: loop.now) {
      case .keep: break
      case .drain: drain()
      case .close: end(.lost(errno: 0))
      }
    }
  }

  // MARK: Ending

  /// Closes without an event; open calls fail.
  package func close() {
    owner = nil
    end(.closed)
  }

  /// Accepts no further calls, and closes when the open ones have ended.
  package func drain() {
    if let http { http.drain() } else { end(.closed) }
  }

  private func end(_ failure: ConnectionFailure) {
    guard !isClosed else { return }
    self.failure = failure
    isReady = false
    reviewTimer?.cancel()
    race?.cancel()
    avoidAddressIfUnanswered(failure)
    connector?.cancel()
    connector = nil
    socket?.close()
    // This completes a reply that only the end of the connection delimits.
    http?.connectionLost()
    http?.owner = nil
    owner?.outgoingClosed(self, failure)
  }

  /// Sends pings and closes the connection if the server does not reply. Call about once a second.
  package func tick(at now: Instant) {
    http?.tick(at: now)
    if http?.wantsClose == true { wantFlush() }
  }

  // MARK: Bytes

  private func wantFlush() {
    guard !isFlushPosted, !isClosed else { return }
    isFlushPosted = true
    if let queue = settings.flushQueue { queue.add(self) } else { loop.post(postedFlush) }
  }

  /// Reports news to the owner, and sends the output.
  func flush() {
    withExtendedLifetime(self) {
      reportNews()
      isFlushPosted = false
      guard !isClosed, let socket else { return }
      while !isClosed {
        http?.flush()
        guard let output = encryptedOutput() else { return }
        if output.isEmpty { break }
        switch socket.send(output) {
        case .all: continue
        case .partly: return setReading(socket)
        case .failed(let code):
          // The server's last bytes may say why it closed. Its end is reported after them.
          return didReceive ? end(.writeFailed(errno: code)) : socket.resumeReading()
        }
      }
      if http?.wantsClose == true { return end(.finished) }
      setReading(socket)
      if isReady { settings.ioThreads?.place(self) }
    }
  }

  private func reportNews() {
    let reported: News = exchange(&news, with: .none)
    guard reported != .none, isAvailable else { return }
    reported == .ready ? owner?.outgoingReady(self) : owner?.outgoingFreed(self)
  }

  /// The bytes for the socket: ciphertext if the connection uses TLS. Nil after an error.
  private func encryptedOutput() -> OutputBuffer? {
    guard let session else { return http?.output }
    if session.output.isEmpty, session.isEstablished, let http, !http.output.isEmpty {
      do throws(TLSError) { try session.send(http.output, limit: Limits.Connection.sendBatchBytes) } catch {
        end(.tls(error))
        return nil
      }
    }
    return session.output
  }

  private func setReading(_ socket: Socket) {
    guard let http else { return }
    if http.wantsRead { socket.resumeReading() } else { socket.pauseReading() }
  }

  private func receivedHTTP(_ bytes: ByteSpan) {
    startHTTP()
    guard let http, !isClosed else { return }
    if !didReceive, bytes.starts(with: StandIn.http2Refusal) { return end(.notServing) }
    didReceive = true
    http.receive(bytes, at: loop.now)
    if !isReady, !isClosed, http.isAvailable { becomeReady() }
  }
}

extension OutgoingConnection: CarriedConnection {
  var isCarried: Bool { link != nil }

  func move(to thread: IOThread) {
    guard let socket, !isClosed, link == nil, !hasOutput else { return }
    let tls = session
    session = nil
    link = thread.carry(socket, tls: tls) { [unownedSelf] tls in
      unownedSelf.target?.link = nil
      unownedSelf.target?.session = tls
    }
  }

  func moveBack() { link?.giveBack() }
}

extension OutgoingConnection: SocketDelegate {
  package func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    withExtendedLifetime(self) {
      lastReceived = loop.now
      guard let session else {
        if !isReady, let failure = ConnectionFailure(unexpected: bytes) { return end(failure) }
        receivedHTTP(bytes)
        return wantFlush()
      }
      do throws(TLSError) { try session.receive(bytes) { receivedHTTP($0) } } catch {
        _ = socket.send(session.output)  // may hold the alert that tells the server why
        return end(.tls(error))
      }
      if session.isEstablished { startHTTP() }
      if session.isPeerClosed { return end(.lost(errno: 0)) }
      wantFlush()
    }
  }

  package func socketWritable(_ socket: Socket) { flush() }

  package func socketEnded(_ socket: Socket, errno: Int32) {
    withExtendedLifetime(self) { end(.lost(errno: errno)) }
  }
}

extension OutgoingConnection: ClientConnectionOwner {
  package func connectionHasOutput(_ connection: ClientConnection) { wantFlush() }

  package func connectionChanged(_ connection: ClientConnection) {
    if settings.version == .http1, news == .none { news = .freed }
    wantFlush()
  }
}
