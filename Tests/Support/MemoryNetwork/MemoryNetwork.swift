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
package final class MemoryNetwork: Network, @unchecked Sendable {
  // `@unchecked` is safe: only the loop's thread uses it.
  /// Bytes that one direction of a connection holds before its sender must wait.
  package var capacityBytes = 256 * 1024
  /// Connections so far.
  package private(set) var connectionCount = 0

  /// One end of a connection.
  private struct End {
    let local: SocketAddress
    let peer: Int32
    let capacityBytes: Int
    var incoming: Bytes = []
    /// 0 after the peer ended its direction in good order.
    var endCode: Int32?
  }

  /// It keeps the timers, the wakes and the name lookups.
  private let system: any Network
  private let systemPoller: any Poller
  private var ends: [Int32: End] = [:]
  private var listeners: [SocketAddress: Int32] = [:]
  private var backlogs: [Int32: [(descriptor: Int32, peer: SocketAddress)]] = [:]
  /// Far above the real ones, so that a mistaken system call fails.
  private var lastDescriptor: Int32 = 1 << 24
  private var lastPort: UInt16 = 40_000

  package init(_ loop: EventLoop) {
    system = loop.network
    systemPoller = loop.poller
    loop.use(self)
  }

  /// Breaks all connections, as a network does that fails.
  package func breakConnections() {
    for descriptor in ends.keys {
      ends[descriptor]?.incoming = []
      end(descriptor, ECONNRESET)
    }
  }

  package func makePoller() -> any Poller { MemoryPoller(systemPoller, isReady: isReady) }

  private func isReady(_ trigger: Trigger) -> Bool {
    switch trigger {
    case .readable(let descriptor):
      ends[descriptor].map { !$0.incoming.isEmpty || $0.endCode != nil }
        ?? (backlogs[descriptor]?.isEmpty == false)
    case .writable(let descriptor): space(for: descriptor) != 0
    default: false
    }
  }

  // MARK: Listeners

  package func listen(at address: SocketAddress, reusesPort: Bool) throws(EventError) -> ListeningSocket {
    var address = address
    if case .ip(let bytes, 0, let scope) = address.kind {
      address.kind = .ip(bytes, port: newPort(), scope: scope)
    }
    guard isUncontested(address) else {
      throw EventError("listen \(address.network) \(address)", call: "bind", errno: EADDRINUSE)
    }
    lastDescriptor += 1
    listeners[address] = lastDescriptor
    backlogs[lastDescriptor] = []
    return ListeningSocket(lastDescriptor, address)
  }

  package func isUncontested(_ address: SocketAddress) -> Bool { listeners[address] == nil }

  package func accept(from listener: ListeningSocket) -> (descriptor: Int32, peer: SocketAddress) {
    guard let first = backlogs[listener.descriptor]?.first else {
      return (Int32(fail(EAGAIN)), listener.address)
    }
    backlogs[listener.descriptor]?.removeFirst()
    return first
  }

  package func close(_ listener: ListeningSocket) {
    listeners[listener.address] = nil
    for (descriptor, _) in backlogs.removeValue(forKey: listener.descriptor) ?? [] { close(descriptor) }
  }

  // MARK: Connections

  package func connect(to address: SocketAddress, from source: SocketAddress?) throws(EventError)
    -> (descriptor: Int32, isConnected: Bool)
  {
    guard let listener = listeners[address] else {
      throw EventError(dialing: address, call: "connect", errno: ECONNREFUSED)
    }
    connectionCount += 1
    lastDescriptor += 2
    let client = lastDescriptor - 1
    let server = lastDescriptor
    let own = SocketAddress.ip([127, 0, 0, 1], port: newPort())
    ends[client] = End(local: own, peer: server, capacityBytes: capacityBytes)
    ends[server] = End(local: address, peer: client, capacityBytes: capacityBytes)
    backlogs[listener]?.append((server, own))
    return (client, true)
  }

  package func receive(_ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, peeks: Bool) -> Int {
    guard let count = ends[descriptor].map({ min($0.incoming.count, buffer.count) }) else { return fail(EBADF) }
    guard count > 0 else {
      return ends[descriptor]?.endCode == 0 ? 0 : fail(ends[descriptor]?.endCode ?? EAGAIN)
    }
    buffer.copyBytes(from: ends[descriptor]?.incoming.prefix(count) ?? [])
    if !peeks { ends[descriptor]?.incoming.removeFirst(count) }
    return count
  }

  package func send(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int {
    guard let peer = ends[descriptor]?.peer, let space = space(for: descriptor) else { return fail(EPIPE) }
    guard space > 0 else { return fail(EAGAIN) }
    ends[peer]?.incoming.append(contentsOf: bytes.prefix(space))
    return min(space, bytes.count)
  }

  package func finishSending(_ descriptor: Int32) { if let peer = ends[descriptor]?.peer { end(peer, 0) } }

  package func close(_ descriptor: Int32) {
    finishSending(descriptor)
    ends[descriptor] = nil
  }

  package func localAddress(_ descriptor: Int32) -> SocketAddress { ends[descriptor]?.local ?? .unix("") }
  package func connectionError(_ descriptor: Int32) -> Int32 { 0 }
  package func unacknowledgedBytes(_ descriptor: Int32) -> Int { 0 }
  package func roundTrip(_ descriptor: Int32) -> TimeSpan? { nil }
  package func acknowledgeAtOnce(_ descriptor: Int32) {}
  package func hastenKeepalive(_ descriptor: Int32) {}

  /// Nil if the other end is closed.
  private func space(for descriptor: Int32) -> Int? {
    ends[descriptor].flatMap { ends[$0.peer] }.map { $0.capacityBytes - $0.incoming.count }
  }

  private func end(_ descriptor: Int32, _ code: Int32) {
    if ends[descriptor]?.endCode == nil { ends[descriptor]?.endCode = code }
  }

  private func fail(_ code: Int32) -> Int {
    errno = code
    return -1
  }

  private func newPort() -> UInt16 {
    lastPort += 1
    return lastPort
  }

  // MARK: What the system does

  package func makeWake() -> Int32 { system.makeWake() }
  package func signal(wake: Int32) { system.signal(wake: wake) }
  package func wait(forWake wake: Int32, atMost span: TimeSpan) -> Bool {
    system.wait(forWake: wake, atMost: span)
  }
  package func name(of address: SocketAddress) -> String? { system.name(of: address) }

  package func addresses(of host: String, port: String, searchList: Resolver.SearchList) -> Resolver.Addresses {
    system.addresses(of: host, port: port, searchList: searchList)
  }

  package func serviceResponse(for name: String) -> Result<Bytes, DNSFailure> {
    system.serviceResponse(for: name)
  }
  package func searchList() -> (domains: [String], dots: Int) { system.searchList() }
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
