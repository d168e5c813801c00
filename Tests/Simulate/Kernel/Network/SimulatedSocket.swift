import EtcdBase
import EtcdEvent
import Glibc

/// One end of a TCP connection. Its bytes arrive in order, however late, or the connection fails.
final class SimulatedSocket: Descriptor {
  private enum Payload {
    case bytes(Bytes)
    case finish, reset
  }

  /// When the kernel gives up retransmissions. Linux takes longer, which would only make runs longer.
  private static let retransmissionLimit: TimeSpan = .seconds(100)
  private static let keepaliveTime: TimeSpan = .seconds(30)

  let route: Route
  let local: SocketAddress
  let remote: SocketAddress
  private(set) var error: Int32 = 0
  private(set) var unacknowledgedBytes: Int = 0
  var hasBriskKeepalive: Bool = false
  private var peer: SimulatedSocket?
  private var isConnected: Bool = false
  private var isClosed: Bool = false
  /// A firewall has forgotten the connection, and drops its packets.
  private(set) var isSilenced: Bool = false
  /// It has sent a TLS handshake, so its bytes depend on the random numbers of OpenSSL.
  private var usesTLS: Bool = false
  /// A member has opened it to receive its leader's entries.
  private(set) var carriesEntries: Bool = false
  private var inbox: Bytes = []
  private var hasPeerFinished: Bool = false
  private var flight: [(arrival: Instant, payload: Payload)] = []
  private var linkFreeAt: Instant = now

  private init(_ route: Route, local: SocketAddress, remote: SocketAddress) {
    self.route = route
    self.local = local
    self.remote = remote
    super.init()
    fabric.add(self)
  }

  override var isReadable: Bool { !inbox.isEmpty || hasPeerFinished || error != 0 }
  override var isWritable: Bool { error != 0 || isConnected && space > 0 }
  private var space: Int { fabric.windowBytes - unacknowledgedBytes - (peer?.inbox.count ?? 0) }

  // MARK: Connecting

  convenience init(dialing route: Route) {
    self.init(
      route, local: .ip(route.from.ip, port: route.from.unusedPort()),
      remote: .ip(route.to.ip, port: route.port))
    dial(retryAfter: .seconds(1))
  }

  private func dial(retryAfter backoff: TimeSpan) {
    scheduler.after(fabric.timing(of: 0, on: route).travel) { [self] in
      guard !isClosed else { return }
      guard !fabric.isCut(route), !fabric.isCut(route.reversed) else {
        return scheduler.after(backoff) { self.dial(retryAfter: backoff * 2) }
      }
      let reply = fabric.timing(of: 0, on: route.reversed).travel
      let hasMoved = remote != .ip(route.to.ip, port: route.port)
      guard let listener = route.to.listeners[route.port], !hasMoved, !fabric.has(.refusal, on: route) else {
        return scheduler.after(reply) { self.fail(ECONNREFUSED) }
      }
      let accepted = SimulatedSocket(route.reversed, local: remote, remote: local)
      accepted.peer = self
      accepted.isConnected = true
      peer = accepted
      listener.backlog.append(accepted)
      scheduler.after(reply) {
        self.isConnected = true
        self.notify()
      }
    }
  }

  // MARK: System calls

  func receive(into buffer: UnsafeMutableRawBufferPointer, peeks: Bool) -> Int {
    guard !inbox.isEmpty else { return hasPeerFinished ? 0 : failure(error == 0 ? EAGAIN : error) }
    let count = min(buffer.count, inbox.count)
    inbox.withUnsafeBytes { buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[..<count])) }
    guard !peeks else { return count }
    let wasFull = peer?.space ?? 1 <= 0
    inbox.removeFirst(count)
    if wasFull { peer?.notify() }
    return count
  }

  func send(_ buffer: UnsafeRawBufferPointer) -> Int {
    guard error == 0 else { return failure(error == ECONNRESET ? EPIPE : error) }
    guard space > 0 else { return failure(EAGAIN) }
    var bytes = Bytes(buffer.prefix(space))
    fabric.rewrite?(route, &bytes)
    carriesEntries = carriesEntries || bytes.starts(with: "GET /raft/stream/msgapp/".utf8)
    usesTLS = usesTLS || bytes.starts(with: [0x16, 0x03])
    scheduler.record(usesTLS ? UInt64(bytes.count) : bytes.reduce(0) { $0 &* 31 &+ UInt64($1) })
    if showsTrace, !usesTLS { say("\(route.from.name) sends to \(route.to.name): \(hex(bytes))") }
    unacknowledgedBytes += bytes.count
    // The receiver must cope with a message that is cut at any byte.
    let cut = chance.oneIn(16) ? chance.below(bytes.count) : 0
    if cut > 0 { transmit(.bytes(Bytes(bytes[..<cut]))) }
    transmit(.bytes(cut > 0 ? Bytes(bytes[cut...]) : bytes))
    return bytes.count
  }

  func finishSending() { if error == 0 { transmit(.finish) } }

  override func close(silently: Bool) {
    guard !isClosed else { return }
    if silently {
      flight = []
      peer?.probeLater()
    } else if error == 0, peer != nil {
      // As in Linux, closing with unread bytes discards the unsent ones.
      if inbox.isEmpty { transmit(.finish) } else { abort() }
    }
    isClosed = true
    inbox = []
    peer?.notify()
    fabric.remove(self)
  }

  private func failure(_ code: Int32) -> Int {
    errno = code
    return -1
  }

  // MARK: Faults

  /// Both ends get a reset, and bytes in flight are lost.
  func reset() {
    guard error == 0, let peer else { return }
    abort()
    fail(ECONNRESET, keepsFlight: true)
    peer.flight = []
  }

  /// Neither end receives anything again, or is told so.
  func silence() {
    for end in [self, peer] {
      end?.isSilenced = true
      end?.probeLater()
    }
  }

  private func abort() {
    flight = []
    transmit(.reset)
  }

  private func fail(_ code: Int32, keepsFlight: Bool = false) {
    if !keepsFlight { flight = [] }
    if error == 0 { error = code }
    notify()
  }

  /// TCP keepalive, which lets an idle end notice that the other one is gone.
  private func probeLater() {
    let (idleSeconds, probes) = Limits.Connection.briskKeepalive
    scheduler.after(hasBriskKeepalive ? .seconds(Int64(idleSeconds)) : Self.keepaliveTime) { [self] in
      guard !isClosed, error == 0 else { return }
      let isIdle = flight.isEmpty
      transmit(.bytes([]))
      guard hasBriskKeepalive, isIdle else { return }
      scheduler.after(.seconds(Int64(probes))) { [self] in
        if !isClosed, isSilenced || !flight.isEmpty && fabric.isCut(route) { giveUp() }
      }
    }
  }

  private func giveUp() {
    peer?.probeLater()
    fail(ETIMEDOUT)
  }

  // MARK: Delivery

  private func transmit(_ payload: Payload) {
    let byteCount = if case .bytes(let bytes) = payload { bytes.count } else { 0 }
    let (travel, transmission) = fabric.timing(of: byteCount, on: route)
    linkFreeAt = max(linkFreeAt, now) + transmission
    flight.append((linkFreeAt + travel, payload))
    if flight.count == 1 { scheduler.at(linkFreeAt + travel) { self.deliver(stalledFor: .zero) } }
  }

  private func deliver(stalledFor stall: TimeSpan) {
    guard let peer, let first = flight.first, first.arrival <= now else { return }
    guard !isSilenced, !fabric.isCut(route) else {
      guard stall < Self.retransmissionLimit else { return giveUp() }
      let backoff = min(stall + .milliseconds(200), .seconds(6))
      return scheduler.after(backoff) { self.deliver(stalledFor: stall + backoff) }
    }
    while let next = flight.first, next.arrival <= now { peer.accept(flight.removeFirst().payload, from: self) }
    if fabric.resets(route), !isClosed, error == 0 { return reset() }
    if let next = flight.first { scheduler.at(next.arrival) { self.deliver(stalledFor: .zero) } }
  }

  private func accept(_ payload: Payload, from sender: SimulatedSocket) {
    switch payload {
    case .bytes(let bytes):
      sender.unacknowledgedBytes -= bytes.count
      guard !isClosed, error == 0 else {
        if flight.isEmpty, route.from.hasPower { transmit(.reset) }
        return
      }
      inbox += bytes
    case .finish: hasPeerFinished = error == 0
    case .reset: fail(ECONNRESET)
    }
    notify()
  }
}
