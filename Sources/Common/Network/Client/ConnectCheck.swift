import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS

/// Tries once to connect to each endpoint, to explain why calls over another protocol than gRPC failed.
package final class ConnectCheck: ChannelOwner {
  private var channels: [Channel] = []
  private var probes: [SchemeProbe] = []
  private let resolver: Resolver
  private let loop: EventLoop
  private var failures: [Int: EndpointFailure] = [:]
  private var pending: Int
  private var timer: Timer?
  /// Nil after the call.
  private var done: (([EndpointFailure]) -> Void)?

  /// Calls `done` once with the failed endpoints, in their order, after `init` has returned. Leaves out those that do not respond
  /// in time. Keep the check until then.
  package init(
    _ loop: EventLoop, _ settings: ClientSettings, timeout: TimeSpan? = nil,
    _ done: @escaping ([EndpointFailure]) -> Void
  ) throws(ClientError) {
    self.loop = loop
    self.done = done
    resolver = Resolver(loop)
    pending = settings.endpoints.count
    let secretTLS: [TLSContext] = try Client.secretContexts(settings)
    for (index, text) in settings.endpoints.enumerated() {
      let endpoint = ClientEndpoint(text)
      let tls = try Client.context(settings, endpoint)
      channels.append(Channel(index, endpoint, loop, resolver, tls: tls, secretTLS: secretTLS, owner: self))
    }
    for channel in channels { channel.connect() }
    timer = Timer(loop, after: timeout ?? Limits.Client.endpointCheckTime) { [unowned self] in end() }
  }

  /// What the first endpoint needs of `ClientSettings.secretTLS`; nil if the connection has fallen back.
  package var secretTLS: TLSSettings? { channels.first?.untriedSecretTLS.first?.settings }

  package func channelReady(_ channel: Channel) {
    channel.close()
    settle()
  }

  package func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) {
    guard let failure = channel.failure else { return settle() }
    failures[channel.index] = failure
    guard failure.cause == .hungUp else { return settle() }
    probes.append(
      SchemeProbe(channel, loop, resolver) { [weak self] responds in
        if responds { self?.failures[channel.index]?.cause = channel.isSecure ? .tls(.notTLS) : .wantsTLS }
        self?.settle()
      })
  }

  private func settle() {
    pending -= 1
    if pending == 0 { end() }
  }

  private func end() {
    timer = nil
    done.take()?(failures.sorted { $0.key < $1.key }.map(\.value))
  }
}
