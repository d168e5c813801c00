import CEtcdLibevent
import EtcdBase
import Glibc

/// Connects without blocking, trying addresses one after the other.
package final class Connector {
  package enum Outcome { case connected(Socket), failed(EventError) }

  private unowned let loop: EventLoop
  private var addresses: [SocketAddress]
  private let source: SocketAddress?
  private var done: ((Outcome) -> Void)?
  private var descriptor: Int32 = -1
  private var current: SocketAddress?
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
    self.addresses = addresses.reversed()
    self.done = done
    timer = Timer(loop, after: timeout) { [unowned self] in fail("connect", ETIMEDOUT, isLast: true) }
    loop.post { [weak self] in self?.tryNext() }
  }

  deinit { closeDescriptor() }

  package func cancel() {
    done = nil
    timer = nil
    closeDescriptor()
  }

  private func tryNext() {
    guard done != nil else { return }
    guard let next = addresses.popLast() else { return fail("", EADDRNOTAVAIL, isLast: true) }
    current = next
    if let network = loop.network { return connect(to: next, in: network) }
    descriptor = socket(next.family, SOCK_STREAM_ | SOCK_NONBLOCK_ | SOCK_CLOEXEC_, 0)
    guard descriptor >= 0 else { return fail("socket", errno, isLast: true) }
    if let source, source.family == next.family {
      // The port is chosen at the connection, so that one local port serves several destinations.
      setOption(descriptor, Int32(IPPROTO_IP), IP_BIND_ADDRESS_NO_PORT, 1)
      guard source.withC({ bind(descriptor, $0, $1) }) == 0 else { return fail("bind", errno, isLast: true) }
    }
    let result = next.withC { Glibc.connect(descriptor, $0, $1) } ?? -1
    if result == 0 {
      succeed(Socket(loop, descriptor, peer: next))
    } else if errno == EINPROGRESS {
      handle = EventHandle(
        loop, descriptor, EV_WRITE, { _, _, context in withTarget(context, Connector.self) { $0.settled() } },
        self)
      handle?.add()
    } else {
      fail("connect", errno, isLast: false)
    }
  }

  private func connect(to address: SocketAddress, in network: any VirtualNetwork) {
    guard let link = network.connect(to: address) else { return fail("connect", ECONNREFUSED, isLast: false) }
    succeed(Socket(loop, link, peer: address))
  }

  private func settled() {
    var code: Int32 = 0
    var count = socklen_t(4)
    getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &count)
    guard code == 0, let current else { return fail("connect", code, isLast: false) }
    succeed(Socket(loop, descriptor, peer: current))
  }

  private func succeed(_ socket: Socket) {
    handle = nil
    timer = nil
    descriptor = -1  // the socket owns it
    done.take()?(.connected(socket))
  }

  private func fail(_ call: String, _ code: Int32, isLast: Bool) {
    closeDescriptor()
    if !isLast, !addresses.isEmpty { return tryNext() }
    timer = nil
    let action = current.map { "dial \($0.network) \($0)" } ?? "dial"
    done.take()?(.failed(EventError(action, call: code == ETIMEDOUT ? "" : call, errno: code)))
  }

  private func closeDescriptor() {
    handle = nil
    if descriptor >= 0 { close(descriptor) }
    descriptor = -1
  }
}
