import EtcdBase
import EtcdEvent
import EtcdWire

/// One attempt of a long-lived client at a request that is safe to repeat. While no reply has arrived, it sends the request on one more
/// connection after each `Limits.Client.hedgeDelay`. The first reply wins, and later calls go where it came from.
final class HedgedCall {
  private let client: Client
  private let balancer: Balancer
  private let method: EtcdWire.Method
  private let query: Bytes
  private let options: RPCOptions
  private var done: ((Result<Bytes, RPCFailure>) -> Void)?
  /// The callbacks of these calls keep this object alive.
  private var running: [Int: RPC] = [:]
  private var sentCount: Int = 0
  private var timer: Timer?

  /// Calls `done` once, after `init` has returned.
  @discardableResult
  init(
    _ client: Client, _ balancer: Balancer, _ method: EtcdWire.Method, _ query: Bytes, _ options: RPCOptions,
    _ done: @escaping (Result<Bytes, RPCFailure>) -> Void
  ) {
    self.client = client
    self.balancer = balancer
    self.method = method
    self.query = query
    self.options = options
    self.done = done
    send()
    timer = Timer(client.loop, every: Limits.Client.hedgeDelay) { [weak self] in self?.hedge() }
  }

  private func send() {
    sentCount += 1
    running[sentCount] = client.attempt(method, query, options) { [self, sentCount] in ended(sentCount, $0) }
  }

  private func hedge() {
    guard !running.values.contains(where: \.isWaiting) else { return }
    if balancer.moveOn(from: running.values.compactMap(\.channel)) { send() }
  }

  private func ended(_ number: Int, _ result: Result<Bytes, RPCFailure>) {
    let channel: Channel? = running.removeValue(forKey: number)?.channel
    if case .failure(let failure) = result, failure.isOfEndpoint, !running.isEmpty { return }
    timer?.cancel()
    for rpc in exchange(&running, with: [:]).values { rpc.cancel() }
    if case .success = result, let channel { balancer.stay(at: channel.endpoint.text) }
    done.take()?(result)
  }
}

extension RPCFailure {
  /// Another endpoint may serve the same request.
  fileprivate var isOfEndpoint: Bool {
    status.isOutage || status.blamesServer || status.isRateLimit
      || [.notSupportedForWitness, .diskFull, .diskHangs].contains(where: means)
  }
}
