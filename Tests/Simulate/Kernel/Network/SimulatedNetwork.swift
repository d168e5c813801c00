import EtcdBase
import EtcdEvent
import Glibc

/// The descriptors of one process.
final class SimulatedNetwork: Network, @unchecked Sendable {
  private let machine: Machine
  private var descriptors: [Int32: Descriptor] = [:]
  /// Far from real descriptors, so that a system call that bypasses the simulator fails.
  private var lastNumber: Int32 = 1_000_000
  private var signals: [Int32: SimulatedWake] = [:]

  init(_ machine: Machine) { self.machine = machine }

  subscript(number: Int32) -> Descriptor {
    guard let descriptor = descriptors[number] else { finding("\(machine.name) uses a closed descriptor") }
    return descriptor
  }

  func pending(signal: Int32) -> SimulatedWake {
    if let known = signals[signal] { return known }
    let added = SimulatedWake()
    signals[signal] = added
    return added
  }

  /// Returns false if the process has no handler for the signal.
  func raise(signal: Int32) -> Bool {
    signals[signal]?.isSignaled = true
    return signals[signal] != nil
  }

  func closeAll(silently: Bool) {
    for (_, descriptor) in descriptors.sorted(by: { $0.key < $1.key }) { descriptor.close(silently: silently) }
  }

  private func add(_ descriptor: Descriptor) -> Int32 {
    lastNumber += 1
    descriptors[lastNumber] = descriptor
    return lastNumber
  }

  private func find<Kind: Descriptor>(_ number: Int32, _ kind: Kind.Type) -> Kind {
    guard let found = self[number] as? Kind else { finding("\(machine.name) takes a descriptor for a \(kind)") }
    return found
  }

  private func socket(_ number: Int32) -> SimulatedSocket { find(number, SimulatedSocket.self) }

  // MARK: Network

  func makePoller() -> any Poller { SimulatedPoller(self, machine) }

  func listen(at address: SocketAddress, reusesPort: Bool) throws(EventError) -> ListeningSocket {
    guard isUncontested(address) else {
      throw EventError("listen tcp \(address)", call: "bind", errno: EADDRINUSE)
    }
    return ListeningSocket(add(SimulatedListener(on: machine, port: address.port)), address)
  }

  func isUncontested(_ address: SocketAddress) -> Bool { machine.listeners[address.port] == nil }

  func accept(from listener: ListeningSocket) -> (descriptor: Int32, peer: SocketAddress) {
    let found = find(listener.descriptor, SimulatedListener.self)
    guard !found.backlog.isEmpty else {
      errno = EAGAIN
      return (-1, listener.address)
    }
    let accepted = found.backlog.removeFirst()
    return (add(accepted), accepted.remote)
  }

  func close(_ listener: ListeningSocket) { close(listener.descriptor) }

  func connect(to address: SocketAddress, from source: SocketAddress?) throws(EventError) -> (
    descriptor: Int32, isConnected: Bool
  ) {
    let isOwn = address.isLoopback || address.isWildcard
    guard
      let target = isOwn ? machine : fabric.machines.first(where: { address == .ip($0.ip, port: address.port) })
    else {
      throw EventError(dialing: address, call: "connect", errno: ENETUNREACH)
    }
    return (add(SimulatedSocket(dialing: Route(from: machine, to: target, port: address.port))), false)
  }

  func connectionError(_ descriptor: Int32) -> Int32 { socket(descriptor).error }

  func receive(_ descriptor: Int32, into buffer: UnsafeMutableRawBufferPointer, peeks: Bool) -> Int {
    SimulatedThread.current.willRead()
    return socket(descriptor).receive(into: buffer, peeks: peeks)
  }

  func send(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int { socket(descriptor).send(bytes) }
  func finishSending(_ descriptor: Int32) { socket(descriptor).finishSending() }

  func close(_ descriptor: Int32) {
    self[descriptor].close(silently: false)
    descriptors[descriptor] = nil
  }

  // Servers also ask these of a socket that they have closed or handed to another thread.
  func localAddress(_ descriptor: Int32) -> SocketAddress {
    (descriptors[descriptor] as? SimulatedSocket)?.local ?? .unix("")
  }
  func roundTrip(_ descriptor: Int32) -> TimeSpan? { descriptors[descriptor].map { _ in fabric.latency * 3 } }
  func acknowledgeAtOnce(_ descriptor: Int32) {}
  func hastenKeepalive(_ descriptor: Int32) {
    (descriptors[descriptor] as? SimulatedSocket)?.hasBriskKeepalive = true
  }
  func unacknowledgedBytes(_ descriptor: Int32) -> Int { socket(descriptor).unacknowledgedBytes }

  func makeWake() -> Int32 { add(SimulatedWake()) }
  func signal(wake: Int32) { find(wake, SimulatedWake.self).isSignaled = true }
  func acknowledge(wake: Int32) { find(wake, SimulatedWake.self).isSignaled = false }

  func wait(forWake wake: Int32, atMost span: TimeSpan) -> Bool {
    let descriptor = self[wake]
    let end = now + machine.trueSpan(of: span)
    while !descriptor.isReadable, now < end {
      descriptor.observe(by: .current)
      SimulatedThread.current.block(until: end)
    }
    return descriptor.isReadable
  }

  func addresses(of host: String, port: String, searchList: Resolver.SearchList) -> Resolver.Addresses {
    let port = UInt16(port) ?? 0
    if let literal = SocketAddress(literal: host == "localhost" ? "127.0.0.1" : host, port: port) {
      return .success([literal])
    }
    if let failure = fabric.zone?.failure(of: .addresses, from: machine) {
      return .failure(Resolver.Failure(name: host, reason: "\(failure)", isTemporary: !failure.isAnswer))
    }
    return fabric.addresses(of: host, port: port, for: machine)
  }

  func serviceResponse(for name: String) -> Result<Bytes, DNSFailure> {
    fabric.zone?.response(for: name, from: machine) ?? .failure(.noSuchHost)
  }

  func searchList() -> (domains: [String], dots: Int) { fabric.zone?.searchList ?? ([], 1) }

  func name(of address: SocketAddress) -> String? { nil }
}
