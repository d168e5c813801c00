import CEtcdLibevent
import EtcdBase
import Glibc

/// Connects without blocking. Several addresses take part in an `AddressRace`, each with a connector of its own.
package final class Connector {
  package enum Outcome { case connected(Socket), failed(EventError) }

  private unowned let loop: EventLoop
  private var race: AddressRace<Connector>?
  private var error: EventError?
  private let source: SocketAddress?
  private var done: ((Outcome) -> Void)?
  private var descriptor: Int32 = -1
  private var address: SocketAddress?
  private var handle: EventHandle?
  private var timer: Timer?

  /// Starts at once. Calls `done` exactly once, on the loop and after `init` has returned, unless `cancel` comes first. Keep the
  /// connector until then.
  ///
  /// - Parameters:
  ///   - source: the local address; nil for the system's choice.
  ///   - timeout: covers all addresses together.
  package init(
    _ loop: EventLoop, to addresses: [SocketAddress], from source: SocketAddress? = nil, timeout: TimeSpan,
    _ done: @escaping (Outcome) -> Void
  ) {
    self.source = source
    self.loop = loop
    self.done = done
    if addresses.count > 1 {
      race = AddressRace(loop, addresses, timeout: timeout) { [unowned self] in attempt($0, timeout: $1) }
      return
    }
    address = addresses.first
    timer = Timer(loop, after: timeout) { [unowned self] in fail("connect", ETIMEDOUT) }
    loop.post { [weak self] in self?.connect() }
  }

  deinit { closeDescriptor() }

  package func cancel() {
    done = nil
    race.take()?.cancel()
    timer = nil
    closeDescriptor()
  }

  // MARK: Several addresses

  private func attempt(_ address: SocketAddress, timeout: TimeSpan) -> Connector {
    Connector(loop, to: [address], from: source, timeout: timeout) { [weak self] in self?.ended($0, at: address)
    }
  }

  private func ended(_ outcome: Outcome, at address: SocketAddress) {
    guard let race, let attempt = race.pending.first(where: { $0.address == address })?.attempt else { return }
    if case .connected = outcome {
      race.won(attempt)
      done.take()?(outcome)
    } else if race.lost(attempt) {
      done.take()?(.failed(EventError(dialing: race.failed.compactMap(\.error))))
    }
  }

  // MARK: One address

  private func connect() {
    guard done != nil else { return }
    guard let address else { return fail("", EADDRNOTAVAIL) }
    if let network = loop.network { return connect(to: address, in: network) }
    descriptor = socket(address.family, SOCK_STREAM_ | SOCK_NONBLOCK_ | SOCK_CLOEXEC_, 0)
    guard descriptor >= 0 else { return fail("socket", errno) }
    if let source, source.family == address.family {
      // The port is chosen at the connection, so that one local port serves several destinations.
      setOption(descriptor, Int32(IPPROTO_IP), IP_BIND_ADDRESS_NO_PORT, 1)
      guard source.withC({ bind(descriptor, $0, $1) }) == 0 else { return fail("bind", errno) }
    }
    let result = address.withC { Glibc.connect(descriptor, $0, $1) } ?? -1
    if result == 0 {
      succeed(Socket(loop, descriptor, peer: address))
    } else if errno == EINPROGRESS {
      handle = EventHandle(
        loop, descriptor, EV_WRITE, { _, _, context in withTarget(context, Connector.self) { $0.settled() } },
        self)
      handle?.add()
    } else {
      fail("connect", errno)
    }
  }

  private func connect(to address: SocketAddress, in network: any VirtualNetwork) {
    guard let link = network.connect(to: address) else { return fail("connect", ECONNREFUSED) }
    succeed(Socket(loop, link, peer: address))
  }

  private func settled() {
    var code: Int32 = 0
    var count = socklen_t(4)
    getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &count)
    guard code == 0, let address else { return fail("connect", code) }
    succeed(Socket(loop, descriptor, peer: address))
  }

  private func succeed(_ socket: Socket) {
    handle = nil
    timer = nil
    descriptor = -1  // the socket owns it
    done.take()?(.connected(socket))
  }

  private func fail(_ call: String, _ code: Int32) {
    closeDescriptor()
    timer = nil
    let action = address.map { "dial \($0.network) \($0)" } ?? "dial"
    let error = EventError(action, call: code == ETIMEDOUT ? "" : call, errno: code)
    self.error = error
    done.take()?(.failed(error))
  }

  private func closeDescriptor() {
    handle = nil
    if descriptor >= 0 { close(descriptor) }
    descriptor = -1
  }
}
