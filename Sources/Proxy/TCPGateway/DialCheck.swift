import EtcdBase
import EtcdEvent

/// Finds out whether any of some endpoints accepts a connection. Concurrent requests for `/health` share one check.
final class DialCheck {
  /// Nil while the check runs.
  private(set) var result: Bool?
  private var pendingCount: Int
  private var connectors: [Connector] = []
  private var waiting: [(Bool) -> Void] = []
  private var timeout: Timer?

  init(_ endpoints: [EndpointChoice.Endpoint], of gateway: GatewayEndpoints, _ loop: EventLoop) {
    pendingCount = endpoints.count
    timeout = Timer(loop, after: endpoints.isEmpty ? .zero : Limits.Gateway.roleTimeout) { [weak self] in
      self?.finish(false)
    }
    for endpoint in endpoints {
      gateway.addresses(of: endpoint) { [weak self] found in
        if let addresses = try? found.get() { self?.dial(addresses, loop) } else { self?.failed() }
      }
    }
  }

  func wait(_ done: @escaping (Bool) -> Void) {
    if let result { done(result) } else { waiting.append(done) }
  }

  private func dial(_ addresses: [SocketAddress], _ loop: EventLoop) {
    guard result == nil else { return }
    let connector = Connector(loop, to: addresses, timeout: Limits.Gateway.dialTimeout) { [weak self] outcome in
      switch outcome {
      case .connected(let socket):
        socket.close()
        self?.finish(true)
      case .failed: self?.failed()
      }
    }
    connectors.append(connector)
  }

  private func failed() {
    pendingCount -= 1
    if pendingCount == 0 { finish(false) }
  }

  private func finish(_ isReached: Bool) {
    guard result == nil else { return }
    result = isReached
    timeout?.cancel()
    for connector in connectors { connector.cancel() }
    for done in exchange(&waiting, with: []) { done(isReached) }
  }
}
