import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdTLS

/// The part of a thread for handshakes that runs on it.
final class HandshakeWorker {
  enum Task: Sendable {
    case shakeHands(Int, TransferBox<AcceptedClient>, _ silentSince: AtomicInstant)
    case cancel(Int)
    case end
  }

  /// The thread reports the number of each handshake with its result, which is nil if the client is gone.
  typealias Mailboxes = ThreadMailboxes<Task, (Int, TransferBox<HandshakeResult>?)>

  let loop = EventLoop()
  let log: Log
  private let mailboxes: Mailboxes
  private let servedUntil: AtomicInstant
  private var clients: [Int: HandshakeSocket] = [:]
  /// Removed in this turn. A socket may be at work when it is removed.
  private var removed: [HandshakeSocket] = []
  private var watch: WakeWatch?
  private var ticker: Timer?
  private var lastTurnEnd = Instant(nanoseconds: 0)

  init(_ mailboxes: Mailboxes, _ servedUntil: AtomicInstant, _ log: Log) {
    self.mailboxes = mailboxes
    self.servedUntil = servedUntil
    self.log = log
  }

  /// Returns when the thread is to end.
  func run() {
    watch = mailboxes.toThread.watch(on: loop) { [unowned self] in receive($0) }
    ticker = Timer(loop) {}
    loop.onTurnEnd = { [unowned self] in endTurn() }
    loop.run()
    loop.close()
  }

  private func receive(_ task: Task) {
    switch task {
    case .shakeHands(let number, let client, let silentSince):
      let socket = HandshakeSocket(number, client.value, silentSince, self)
      clients[number] = socket
      socket.begin(with: client.value.first)
    // If it is not there, its result is under way.
    case .cancel(let number): clients[number]?.end()
    case .end: loop.stop()
    }
  }

  private func endTurn() {
    removed = []
    // What has arrived since the last turn may still have to be read.
    servedUntil.set(lastTurnEnd)
    lastTurnEnd = loop.clock
    // Turns go on while there are clients, so that `servedUntil` does.
    if !clients.isEmpty, ticker?.isRunning == false { ticker?.once(after: Limits.Server.handshakeTurnInterval) }
  }

  /// The client can send requests, or is gone if `result` is nil.
  func finished(_ number: Int, _ result: HandshakeResult?) {
    if let client = clients.removeValue(forKey: number) { removed.append(client) }
    mailboxes.toLoop.post((number, result.map(TransferBox.init)))
  }
}

/// A client's socket on a thread for handshakes.
final class HandshakeSocket: SocketDelegate {
  private let number: Int
  private let client: AcceptedClient
  private let socket: Socket
  private let silentSince: AtomicInstant
  private unowned let worker: HandshakeWorker
  /// Made for the first bytes: a silent client costs a socket and nothing else.
  private var session: TLSSession?

  init(_ number: Int, _ client: AcceptedClient, _ silentSince: AtomicInstant, _ worker: HandshakeWorker) {
    self.number = number
    self.client = client
    self.silentSince = silentSince
    self.worker = worker
    socket = Socket(worker.loop, client.descriptor, peer: client.peer)
    socket.delegate = self
  }

  deinit { socket.delegate = nil }

  func begin(with first: Bytes) {
    socket.resumeReading()
    if !first.isEmpty { first.withSpan { socketReceived(socket, $0) } }
  }

  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    let handshake: UInt8 = 22
    if session == nil, bytes.first != handshake { return receivePlain(bytes) }
    // A client that has timed out and dialed again must not cost a signature, or a backlog of handshakes would never drain.
    if session == nil, socket.hasPeerFinished { return end() }
    let session = session ?? client.tls.session()
    self.session = session
    // Does not read plaintext: that is for the connection.
    do throws(TLSError) { try session.shakeHands(bytes) } catch {
      // The last output may be an alert.
      _ = socket.send(session.output)
      return reject(error)
    }
    if case .failed = socket.send(session.output) { return end() }
    if session.isEstablished { return finish(session, first: []) }
    // The client's last message of the handshake gets no reply, and its first request may wait for a confirmation.
    socket.confirmAtOnce()
    silentSince.set(worker.loop.clock)
  }

  func socketWritable(_ socket: Socket) { if let session { _ = socket.send(session.output) } }
  func socketEnded(_ socket: Socket, errno: Int32) { end() }

  /// The first byte shows a client without TLS.
  private func receivePlain(_ bytes: ByteSpan) {
    if client.takesPlain { return finish(nil, first: Bytes(bytes)) }
    reject(socket.refusePlainText())
  }

  private func finish(_ session: TLSSession?, first: Bytes) {
    let descriptor = socket.giveDescriptor(carriedBy: nil)
    worker.finished(number, HandshakeResult(descriptor: descriptor, session: session, first: first))
  }

  private func reject(_ error: TLSError) {
    worker.log.rejected(client.peer, isPeerPort: client.isPeerPort, session, error)
    end()
  }

  func end() {
    socket.close()
    worker.finished(number, nil)
  }
}

extension Socket {
  /// Replies as Go's net/http does to plain HTTP on an HTTPS port. Returns the error for the log.
  func refusePlainText(advice: String? = nil) -> TLSError {
    let reply = OutputBuffer()
    reply.append("HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n")
    if let advice { reply.append(advice + ".\n") }
    _ = send(reply)
    return TLSError(
      "tls: first record does not look like a TLS handshake", cause: .notTLS,
      explanation: "the client speaks without TLS" + (advice.map { ". " + $0 } ?? "; it must use https here"))
  }
}
