import EtcdBase
import EtcdEvent
import Glibc

/// A network of byte queues on one loop: no descriptor, no kernel, no other process.
///
///     let loop = EventLoop()
///     let network = MemoryNetwork(loop)  // before anything listens or connects
///     ...                                // servers, clients and proxies as in the program
///     loop.turns(until: { reply != nil })
///
/// Bytes arrive in the turn after they were sent. Names need a real resolver: connect to literal addresses.
package final class MemoryNetwork: VirtualNetwork {
  /// Bytes that one direction of a connection holds before its sender must wait.
  package var capacityBytes = 256 * 1024
  /// Connections so far.
  package private(set) var connectionCount = 0

  private unowned let loop: EventLoop
  private var listeners: [SocketAddress: Backlog] = [:]
  private var links: [Weak] = []
  private var lastPort: UInt16 = 40_000

  private struct Backlog {
    var waiting: [(link: MemoryLink, peer: SocketAddress)] = []
    var arrived: (() -> Void)?
  }
  private struct Weak { weak var link: MemoryLink? }

  package init(_ loop: EventLoop) {
    self.loop = loop
    loop.network = self
  }

  /// Breaks all connections, as a network does that fails.
  package func breakConnections() {
    for link in links.compactMap(\.link) { link.breakOff() }
    links = []
  }

  // MARK: VirtualNetwork

  package func bind(_ address: SocketAddress) throws(EventError) -> SocketAddress {
    var address = address
    if case .ip(let bytes, 0, let scope) = address.kind {
      address.kind = .ip(bytes, port: newPort(), scope: scope)
    }
    guard listeners[address] == nil else {
      throw EventError("listen \(address.network) \(address)", call: "bind", errno: EADDRINUSE)
    }
    listeners[address] = Backlog()
    return address
  }

  package func notify(at address: SocketAddress, _ arrived: (() -> Void)?) {
    listeners[address]?.arrived = arrived
    notifyLater(address)
  }

  package func accept(at address: SocketAddress) -> (link: any VirtualLink, peer: SocketAddress)? {
    guard let first = listeners[address]?.waiting.first else { return nil }
    listeners[address]?.waiting.removeFirst()
    return first
  }

  package func unbind(_ address: SocketAddress) {
    for (link, _) in listeners.removeValue(forKey: address)?.waiting ?? [] { link.close() }
  }

  package func connect(to address: SocketAddress) -> (any VirtualLink)? {
    guard listeners[address] != nil else { return nil }
    connectionCount += 1
    let own = SocketAddress.ip([127, 0, 0, 1], port: newPort())
    let client = MemoryLink(loop, local: own, capacityBytes)
    let server = MemoryLink(loop, local: address, capacityBytes)
    client.peer = server
    server.peer = client
    links.removeAll { $0.link == nil }
    links += [Weak(link: client), Weak(link: server)]
    listeners[address]?.waiting.append((server, own))
    notifyLater(address)
    return client
  }

  private func notifyLater(_ address: SocketAddress) {
    guard let listener = listeners[address], listener.arrived != nil, !listener.waiting.isEmpty else { return }
    loop.post { [weak self] in
      guard let listener = self?.listeners[address], !listener.waiting.isEmpty else { return }
      listener.arrived?()
      self?.notifyLater(address)
    }
  }

  private func newPort() -> UInt16 {
    lastPort += 1
    return lastPort
  }
}

/// One end of a connection, with the bytes that wait for it.
private final class MemoryLink: VirtualLink {
  weak var socket: Socket?
  let local: SocketAddress
  var isReading = false { didSet { if isReading, !oldValue { deliverLater() } } }
  /// Strong until either end closes: a server may accept after its client is gone.
  var peer: MemoryLink?

  private unowned let loop: EventLoop
  private let capacityBytes: Int
  private var incoming = Bytes()
  /// 0 after the peer ended its direction in good order.
  private var endCode: Int32?
  private var isDeliveryPosted = false
  private var isSenderBlocked = false
  private var isOpen = true

  init(_ loop: EventLoop, local: SocketAddress, _ capacityBytes: Int) {
    self.loop = loop
    self.local = local
    self.capacityBytes = capacityBytes
  }

  func send(_ bytes: UnsafeRawBufferPointer) -> Int {
    guard let peer, peer.isOpen else {
      errno = EPIPE
      return -1
    }
    let count = min(bytes.count, capacityBytes - peer.incoming.count)
    guard count > 0 else {
      peer.isSenderBlocked = true
      errno = EAGAIN
      return -1
    }
    peer.incoming.append(contentsOf: bytes[..<count])
    peer.deliverLater()
    return count
  }

  func finishSending() { peer?.end(0) }

  func close() {
    guard isOpen else { return }
    isOpen = false
    peer?.end(0)
    peer = nil
  }

  func breakOff() {
    guard isOpen else { return }
    incoming = []
    end(ECONNRESET)
  }

  private func end(_ code: Int32) {
    if endCode == nil { endCode = code }
    deliverLater()
  }

  private func deliverLater() {
    guard !isDeliveryPosted, isReading, !incoming.isEmpty || endCode != nil else { return }
    isDeliveryPosted = true
    loop.post { [weak self] in self?.deliver() }
  }

  private func deliver() {
    isDeliveryPosted = false
    guard isReading, let socket else { return }
    guard !incoming.isEmpty else { return socket.linkEnded(errno: endCode ?? 0) }
    let bytes = Bytes(incoming.prefix(Limits.Connection.readChunkBytes))
    incoming.removeFirst(bytes.count)
    bytes.withUnsafeBytes { socket.linkReceived($0) }
    deliverLater()
    if isSenderBlocked {
      isSenderBlocked = false
      peer?.socket?.linkHasSpace()
    }
  }
}

extension EventLoop {
  /// Runs turns until `isDone`; false where that takes more than `limit` of them. For loops without other threads: it never sleeps.
  @discardableResult
  package func turns(until isDone: () -> Bool, limit: Int = 10_000) -> Bool {
    for _ in 0..<limit {
      if isDone() { return true }
      turn(waits: false)
    }
    return isDone()
  }
}
