import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdPlatform
import EtcdTLS
import Glibc

/// The connections that a server has accepted for its `StandIn`, and has not responded to.
final class EarlyClients {
  var standIn: StandIn?
  private(set) var all: [EarlyClient] = []
  fileprivate var heldBytes: Int = 0
  fileprivate unowned let server: HTTPServer

  init(_ server: HTTPServer) { self.server = server }

  /// - Parameters:
  ///   - input: plaintext that another server has read.
  ///   - first: bytes from the socket that have not been processed.
  func add(_ socket: Socket, _ port: Port, _ tls: TLSSession?, input: Bytes = [], first: Bytes = []) {
    let client = EarlyClient(socket, port, tls, input: input, owner: self)
    all.add(client)
    heldBytes += input.count
    socket.resumeReading()
    first.withSpan { client.socketReceived(socket, $0) }
  }

  func review() { for client in Array(all) { client.review() } }
  func close() { for client in Array(all) { client.evict() } }
  func detach() -> [DetachedClient] { Array(all).map { $0.detach() } }

  fileprivate func remove(_ client: EarlyClient) {
    all.remove(client)
    heldBytes -= client.input.count
    client.socket.delegate = nil
    // The client may be in the middle of a callback.
    client.socket.loop.post { withExtendedLifetime(client) {} }
  }
}

/// A waiting client on its way to another server with the same ports, which may run on another thread.
package struct DetachedClient {
  let descriptor: Int32
  let peer: SocketAddress
  let portAddress: SocketAddress
  let tls: TLSSession?
  let input: Bytes

  package func close() { localNetwork.value.close(descriptor) }
}

/// One of the `EarlyClients`. It is read only until its request line is complete.
final class EarlyClient: SocketDelegate, Listed, EvictableConnection {
  var place: Int = -1
  let socket: Socket
  let port: Port
  let tls: TLSSession?
  /// Plaintext.
  private(set) var input: Bytes
  private let acceptedAt: Instant
  private unowned let owner: EarlyClients

  fileprivate init(_ socket: Socket, _ port: Port, _ tls: TLSSession?, input: Bytes, owner: EarlyClients) {
    (self.socket, self.port, self.tls, self.input, self.owner) = (socket, port, tls, input, owner)
    acceptedAt = socket.loop.now
    socket.delegate = self
  }

  deinit { socket.removeDelegate(ObjectIdentifier(self)) }

  private var isWaiting: Bool { socket.delegate === self }

  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    do throws(TLSError) {
      if let tls { try tls.receive(bytes, append) } else { append(bytes) }
    } catch { return evict() }
    if owner.heldBytes > Limits.Server.earlyRequestBytes { evict() } else { review() }
  }

  private func append(_ bytes: ByteSpan) {
    input += bytes
    owner.heldBytes += bytes.count
  }

  func socketWritable(_ socket: Socket) {}
  func socketEnded(_ socket: Socket, errno: Int32) { evict() }

  fileprivate func review() {
    guard isWaiting else { return }
    guard let standIn = owner.standIn else { return open(nil) }
    guard let head = StandIn.Head(input) else { return }
    switch standIn.treatment(head) {
    case .answer: open(standIn.context)
    case .hold: hold()
    case .refuse: refuse(isHTTP2: head.path == "*")
    }
  }

  private func open(_ standIn: ServerContext?) {
    owner.remove(self)
    owner.server.open(self, standIn: standIn)
  }

  private func hold() {
    socket.pauseReading()
    // Not at once, because a client that has closed only its own direction still expects a response.
    if socket.loop.now - acceptedAt > Limits.Server.handshakeTime, socket.hasPeerFinished { evict() }
  }

  private func refuse(isHTTP2: Bool) {
    if isHTTP2 {
      let output = OutputBuffer()
      output.append(StandIn.http2Refusal)
      try? tls?.send(output)
      _ = socket.send(tls?.output ?? output)
    }
    evict()
  }

  fileprivate func detach() -> DetachedClient {
    defer { evict() }
    return DetachedClient(
      descriptor: socket.giveDescriptor(carriedBy: nil), peer: socket.peer, portAddress: port.address, tls: tls,
      input: input)
  }

  func evictionRank(at now: Instant) -> EvictionRank? {
    isWaiting ? EvictionRank(unfinishedSince: acceptedAt, now) : nil
  }

  func evict() {
    guard isWaiting else { return }
    owner.remove(self)
    socket.close()
    port.budget.release()
  }
}
