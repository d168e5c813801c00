import EtcdBase
import Glibc

/// Connects without blocking. Several addresses take part in an `AddressRace`, each with a connector of its own.
package final class Connector {
  package enum Outcome { case connected(Socket), failed(EventError) }

  private let loop: EventLoop
  private let network: any Network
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
    network = loop.network
    self.done = done
    if addresses.count > 1 {
      race = AddressRace(loop, addresses, timeout: timeout) { [unowned self] in attempt($0, timeout: $1) }
      return
    }
    address = addresses.first
    timer = Timer(loop, after: timeout) { [unowned self] in fail(errno: ETIMEDOUT) }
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
    guard let address else { return fail(errno: EADDRNOTAVAIL) }
    let isConnected: Bool
    do throws(EventError) { (descriptor, isConnected) = try network.connect(to: address, from: source) } catch {
      return fail(error)
    }
    if isConnected { return succeed(Socket(loop, descriptor, peer: address)) }
    handle = EventHandle(
      loop, .writable(descriptor), { _, _, context in withTarget(context, Connector.self) { $0.settled() } },
      self)
    handle?.add()
  }

  private func settled() {
    let code = network.connectionError(descriptor)
    guard code == 0, let address else { return fail(errno: code) }
    succeed(Socket(loop, descriptor, peer: address))
  }

  private func succeed(_ socket: Socket) {
    handle = nil
    timer = nil
    descriptor = -1  // the socket owns it
    done.take()?(.connected(socket))
  }

  private func fail(errno code: Int32) {
    fail(
      address.map { EventError(dialing: $0, call: "connect", errno: code) }
        ?? EventError("dial", call: "", errno: code))
  }

  private func fail(_ error: EventError) {
    closeDescriptor()
    timer = nil
    self.error = error
    done.take()?(.failed(error))
  }

  private func closeDescriptor() {
    handle = nil
    if descriptor >= 0 { network.close(descriptor) }
    descriptor = -1
  }
}
